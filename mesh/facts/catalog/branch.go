package catalog

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/state"
)

// NoteRestore durably describes a restored share. The note precedes the share's name, so that no
// interruption leaves a restored share without one.
func (p *Pool) NoteRestore(share btrfs.UUID, restoration model.Restoration) error {
	err := p.changeRecord(restoredPrefix+share.String(), true, func(r *record) { r.Restoration = &restoration })
	if err != nil {
		return fmt.Errorf("record the restore: %w", err)
	}
	return nil
}

// Restoration reports whether btrmesh made a share from a snapshot, and describes it.
func (p *Pool) Restoration(share btrfs.Share) (model.Restoration, bool, error) {
	stored, err := p.records()
	if err != nil {
		return model.Restoration{}, false, err
	}
	restoration, found := stored.restorationOf(share.UUID)
	return restoration, found, nil
}

// Restorations returns those of all subvolumes, in no order.
func (p *Pool) Restorations() (all []model.Restoration, _ error) {
	stored, err := p.records()
	for _, r := range stored {
		if r.Restoration != nil {
			all = append(all, *r.Restoration)
		}
	}
	return all, err
}

// RestoredCopies returns the shares that were restored beside their originals. It maps their names to Restoration.Of.
// It calls list only if the pool has ever had a restore.
func (p *Pool) RestoredCopies(list func() map[string]btrfs.Share) (map[string]btrfs.UUID, error) {
	stored, err := p.records()
	if err != nil {
		return nil, err
	}
	copies := map[string]btrfs.UUID{}
	if !stored.hasRestoration() {
		return copies, nil
	}
	for name, share := range list() {
		if origin, isRestored := stored.restorationOf(share.UUID); isRestored && !origin.Promoted {
			copies[name] = origin.Of
		}
	}
	return copies, nil
}

func (all records) hasRestoration() bool {
	for _, r := range all {
		if r.Restoration != nil {
			return true
		}
	}
	return false
}

func (all records) restorationOf(share btrfs.UUID) (model.Restoration, bool) {
	if r := all[restoredPrefix+share.String()]; r.Restoration != nil {
		return *r.Restoration, true
	}
	return model.Restoration{}, false
}

// Forks returns the forks for a new snapshot of the share of t.
func (p *Pool) Forks(ctx context.Context, t state.Task) (model.Forks, error) {
	r, err := p.readWithoutPins()
	if err != nil {
		return nil, err
	}
	held, err := p.disk.SnapshotsHeldBy(ctx, t.Name, BacklogHolder(t.Name))
	if err != nil {
		return nil, err
	}
	return r.forksOf(t.ShareUUID, r.sourceEntries(held)), nil
}

// forksOf returns the forks of a live share. history is the snapshots of its task.
func (r reading) forksOf(share btrfs.UUID, history []Entry) model.Forks {
	if last, reverted := r.stored.reversions().Last(share); reverted {
		return last.Forks
	}
	if restoration, restored := r.stored.restorationOf(share); restored {
		return restoration.Forks
	}
	for _, previous := range slices.Backward(history) {
		forks := previous.Provenance.Forks
		if previous.Share != share && previous.isCopy() { // a failback or rollback holds it, and has not replaced the share
			continue
		}
		if previous.Share != share { // the owner rolled back by hand, which decides only about the subvolume that it replaced
			return forks.Leaving(previous.Share)
		}
		if len(forks) > 0 {
			return forks
		}
	}
	return nil
}

// markAbandoned sets Abandoned in the entries of a replica.
func (r reading) markAbandoned(entries []Entry) {
	if len(entries) < 2 {
		return
	}
	// An earlier, unrelated share is kept whole.
	newest := entries[len(entries)-1]
	var branch []*Entry
	for i, e := range entries {
		isOtherLineageOfShare := len(e.Provenance.Epochs) > 0 && e.ShareID() == newest.ShareID()
		if isSameHistory(e, newest) || isOtherLineageOfShare {
			branch = append(branch, &entries[i])
		}
	}
	for _, tip := range r.undecidedTips(branch) {
		tip.Abandoned = true
	}
}

// markAbandonedOnSource sets Abandoned in the entries of a task. A snapshot that was sent whole is left to
// its target, so that the owner decides only once.
func (r reading) markAbandonedOnSource(t state.Task, entries []Entry) {
	var branch []*Entry
	for i, e := range entries {
		if !e.isCopy() {
			branch = append(branch, &entries[i])
		}
	}
	isFormer := func(e *Entry) bool { return e.Share != t.ShareUUID }
	if !slices.ContainsFunc(branch, isFormer) {
		return
	}
	forks := r.forksOf(t.ShareUUID, entries)
	live := Entry{Share: t.ShareUUID, Provenance: model.Provenance{Forks: forks}}
	for _, tip := range r.undecidedTips(append(branch, &live)) {
		tip.Abandoned = t.LocalOnly || t.IgnoresFiles() || InBacklog(tip.Source, t.Name)
	}
}

func (r reading) undecidedTips(branch []*Entry) []*Entry {
	history := make([]model.Snapshot, len(branch))
	for i, e := range branch {
		history[i] = e.Snapshot
	}
	var tips []*Entry
	for _, i := range model.AbandonedTips(history) {
		if !r.stored.isSettled(history[i]) {
			tips = append(tips, branch[i])
		}
	}
	return tips
}

// isSettled reports whether the owner has given up the branch that s belongs to.
func (all records) isSettled(s model.Snapshot) bool {
	r := all[settledPrefix+s.Share.String()]
	if r.Settled == nil || s.Provenance.Sequence > r.Settled.Sequence {
		return false
	}
	includesIt := func(tip model.Position) bool {
		order := model.Compare(tip, s.Position())
		return order != model.Diverged && order != model.Older
	}
	return len(r.SettledTips) == 0 || slices.ContainsFunc(r.SettledTips, includesIt)
}

// isSameHistory reports whether two snapshots of a replica belong to one share.
func isSameHistory(a, b Entry) bool { return a.Lineage == b.Lineage || a.Share == b.Share }
