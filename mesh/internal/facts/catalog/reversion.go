package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/internal/model"
	"btrmesh/state"
)

// Reversions lists the last reversion of each share in a pool, oldest first.
type Reversions []model.Reversion

// Reversions returns the reversions of the pool.
func (p *Pool) Reversions() (Reversions, error) {
	stored, err := p.records()
	if err != nil {
		return nil, err
	}
	return stored.reversions(), nil
}

func (all records) reversions() Reversions {
	var list Reversions
	for _, r := range all {
		if r.Reversion != nil && len(r.Reversion.Parts) > 0 {
			list = append(list, *r.Reversion)
		}
	}
	slices.SortFunc(list, func(a, b model.Reversion) int { return cmp.Compare(a.Number, b.Number) })
	return list
}

// Of returns the last reversion whose outermost subvolume is share.
func (list Reversions) Of(share btrfs.UUID) (model.Reversion, bool) {
	i := slices.IndexFunc(list, func(r model.Reversion) bool { return r.Root() == share })
	if i < 0 {
		return model.Reversion{}, false
	}
	return list[i], true
}

// Pending returns the unfinished reversion that includes a live subvolume.
func (list Reversions) Pending(share btrfs.UUID) (model.Reversion, bool) {
	for _, r := range list {
		if _, isPart := r.Part(share); isPart && !r.Finished {
			return r, true
		}
	}
	return model.Reversion{}, false
}

// Last returns what the last finished reversion that changed a live subvolume did to it.
func (list Reversions) Last(share btrfs.UUID) (model.RevertedPart, bool) {
	r, _ := list.LastChanging(share)
	return r.Part(share)
}

// LastChanging returns the last finished reversion that changed a live subvolume.
func (list Reversions) LastChanging(share btrfs.UUID) (model.Reversion, bool) {
	for _, r := range slices.Backward(list) {
		if part, isPart := r.Part(share); isPart && r.Finished && !part.To.IsZero() {
			return r, true
		}
	}
	return model.Reversion{}, false
}

// needed returns the local UUIDs of the snapshots that unfinished reversions read.
func (list Reversions) needed() map[btrfs.UUID]bool {
	needed := map[btrfs.UUID]bool{}
	for _, r := range list {
		for _, part := range r.Parts {
			if !r.Finished {
				needed[part.To] = true
			}
		}
	}
	return needed
}

// NoteReversion durably stores a reversion in place of the previous one of its share.
func (p *Pool) NoteReversion(reversion model.Reversion) error {
	list, err := p.Reversions()
	if err != nil {
		return err
	}
	if len(list) > 0 {
		reversion.Number = list[len(list)-1].Number + 1
	}
	err = p.changeRecord(reversionPrefix+reversion.Root().String(), true, func(r *record) { r.Reversion = &reversion })
	if err != nil {
		return fmt.Errorf("record the %s: %w", reversion.Kind, err)
	}
	return nil
}

// ForgetReversion removes the record of a reversion if its share no longer exists, and reports whether it did.
func (p *Pool) ForgetReversion(reversion model.Reversion) (bool, error) {
	_, err := p.disk.Subvolume(reversion.Root())
	if !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	return true, p.changeRecord(reversionPrefix+reversion.Root().String(), true, func(r *record) { r.Reversion = nil })
}

// cloneSource returns the origin of the snapshot that the share of t was reverted to, until the target has a
// later snapshot. The run that sends that one refers to its data. history is the snapshots of t.
func (list Reversions) cloneSource(t state.Task, history []Entry) (btrfs.UUID, bool) {
	last, found := list.Last(t.ShareUUID)
	isSent := slices.ContainsFunc(history, func(e Entry) bool { return e.Origin == t.Base && e.Provenance.Rollback == last.Rollback })
	return last.Rollback.To, found && !isSent && !t.LocalOnly
}
