package ownersim

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/control"
)

// savedFor is how long the state before a rollback has to stay.
const savedFor = 30 * day

// reversion is a rollback, failover or failback that has begun on an appliance. Until it ends, the daemon may
// change the shares there, and the owner leaves them alone.
type reversion struct {
	before      volumes  // all disks when the first attempt began
	names       []string // of the shares that it may create
	interrupted bool     // an earlier attempt may have done the work
	undoes      bool     // it is the undo of a finished rollback
	// check returns an error unless a share and its parts are in the requested state.
	check func(r *reversion, share volume) error
	// takeover is set for a failover or failback.
	takeover *takeover
}

// undoable describes the last rollback of a share.
type undoable struct {
	before, after layout // with the share itself as "."
}

// reversions is the oracle's record of the changes in place.
type reversions struct {
	torn        map[btrfs.UUID]bool      // local snapshots of half-restored shares
	reverted    map[btrfs.UUID]bool      // shares that were changed in place
	revived     map[content]bool         // states that a share has returned to
	overwritten map[int]bool             // families that the owner replaced in place with another, so that their snapshots age out
	undoables   map[btrfs.UUID]undoable  // by share
	pinEnds     map[btrfs.UUID]time.Time // of the saved states that need not stay for ever
}

func newReversions() reversions {
	return reversions{
		torn: map[btrfs.UUID]bool{}, reverted: map[btrfs.UUID]bool{}, revived: map[content]bool{},
		overwritten: map[int]bool{}, undoables: map[btrfs.UUID]undoable{}, pinEnds: map[btrfs.UUID]time.Time{},
	}
}

// mayBeTorn reports whether v may mix the files of two states: it is being reverted, or is a local snapshot of such a share.
func (s *sim) mayBeTorn(v volume) bool {
	return v.Replica == "" && (v.on.reversion != nil || s.torn[v.UUID])
}

// followReversion reports whether a reversion may have changed or created a share. endReversion checks the result.
func (s *sim) followReversion(v volume) bool {
	r := v.on.reversion
	recorded, known := s.contents[v.UUID]
	_, isRestored := v.on.restores[v.Path]
	if r == nil || (!known && isRestored && !slices.Contains(r.names, v.Path)) {
		return false
	}
	if !v.torn && (!known || recorded != v.content) {
		s.record(v.UUID, v.content)
	}
	// A run may have sent the new state already, so this cannot wait for endReversion.
	if old, existed := r.before.find(v.UUID); existed && !v.torn && old.family != v.family {
		s.overwritten[old.family] = true
	}
	return true
}

// isChanged reports whether a share is new, or differs from its state before r.
func (r *reversion) isChanged(share volume) bool {
	old, existed := r.before.find(share.UUID)
	return !existed || share.torn || old.content != share.content
}

// endReversion checks the shares of an appliance after a command that has ended, with or without success.
func (s *sim) endReversion(n *node, result control.ShareOperation) {
	r := n.reversion
	s.observe()
	n.reversion = nil
	checked := map[btrfs.UUID]bool{}
	finish := func(share volume, hadWork bool) {
		s.checkReverted(r, share, hadWork)
		for _, v := range s.disks.tree(share) {
			checked[v.UUID] = true
		}
	}
	for _, change := range filter(result.Shares, func(c control.ShareChange) bool { return c.Error == nil }) {
		share, exists := last(filter(s.disks.shares(n), func(v volume) bool { return v.pool == change.Pool && v.Path == change.Share }))
		if !exists {
			s.fail("the %s reported success without the share %q", result.Kind, change.Share)
		}
		if hadWork := !change.Unchanged; hadWork || slices.ContainsFunc(s.disks.tree(share), r.isChanged) {
			finish(share, hadWork)
		}
	}
	for _, share := range s.disks.shares(n) {
		if checked[share.UUID] || !r.isChanged(share) {
			continue
		}
		isReported := slices.ContainsFunc(result.Shares, func(c control.ShareChange) bool { return isWithin(share.Path, c.Share) })
		if _, existed := r.before.find(share.UUID); !existed && !isReported && !slices.Contains(r.names, share.Path) {
			continue // a restore made it
		}
		if !isReported && !r.interrupted {
			s.fail("the %s changed a share without saying so: %s", result.Kind, share)
		}
		finish(share, true)
	}
}

func isWithin(name, outer string) bool { return name == outer || isInside(name, outer) }

// checkReverted checks a share that a reversion has dealt with, and notes its new state.
func (s *sim) checkReverted(r *reversion, share volume, hadWork bool) {
	tree := s.disks.tree(share)
	if i := slices.IndexFunc(tree, func(v volume) bool { return v.torn }); i >= 0 {
		s.fail("a share was left half restored: %s", tree[i])
	}
	if err := r.check(r, share); err != nil {
		s.fail("%v", err)
	}
	for _, v := range tree {
		old, existed := r.before.find(v.UUID)
		switch {
		case !existed:
			s.Tally.add("checked: subvolume created by a rollback or failover")
		case old.Path != v.Path:
			s.fail("a subvolume was moved from %q: %s", old.Path, v)
		case r.isChanged(v):
			s.checkSaved(r, old)
		}
		if r.takeover == nil && hadWork {
			s.forsake(v.family)
		}
	}
	if r.takeover != nil {
		s.noteTakeover(r, share)
	}
	s.replaceLostFiles(share)
}

// checkSaved checks that the previous state of a subvolume is in a new local snapshot. From now on, that must stay.
func (s *sim) checkSaved(r *reversion, old volume) {
	now, _ := s.disks.find(old.UUID)
	s.Tally.add("checked: subvolume changed in place")
	saved := filter(s.disks, func(v volume) bool {
		_, existed := r.before.find(v.UUID)
		return !existed && len(v.Tasks) > 0 && v.ParentUUID == old.UUID && v.content == old.content && !v.torn
	})
	if len(saved) == 0 {
		s.fail("the previous state %v is in no new snapshot: %s", old.content, now)
	}
	s.reverted[old.UUID] = true
	s.revived[now.content] = true
	s.forgetUnsentMassChange(old)
	s.forsake(old.family)
	s.keepSaved(saved, r.takeover == nil || s.includes(now.content, old.content))
}

// keepSaved notes the pin of a saved state. If a run took a snapshot of that state too, the pinned one is the last.
func (s *sim) keepSaved(saved volumes, expires bool) {
	v, _ := last(saved)
	s.pinned[v.UUID] = v.Tasks[0]
	if expires {
		s.pinEnds[v.UUID] = time.Now().Add(savedFor - time.Hour)
	}
}

func (s *sim) hasPinExpired(v volume) bool {
	end, expires := s.pinEnds[v.UUID]
	return expires && time.Now().After(end)
}

// forgetUnsentMassChange notes that a mass change needs no alarm if it was reversed before it reached a holder.
func (s *sim) forgetUnsentMassChange(old volume) {
	lastDocument := documentName(documents - 1)
	isReceived := slices.ContainsFunc(s.disks, func(v volume) bool { return v.Replica != "" && v.Files[lastDocument] == old.Files[lastDocument] })
	for c := range s.guarded {
		if !isReceived && s.includes(old.content, c) {
			delete(s.guarded, c)
		}
	}
}

// equalsOneOf returns an error unless a share and its parts have the state of one of the requested snapshots.
func (s *sim) equalsOneOf(r *reversion, share volume, request restoration) error {
	var wanted []string
	for _, from := range request.candidates {
		for _, want := range s.moments[from.Origin()].layouts {
			if from.content == share.content && s.hasParts(r, share, want, request) {
				return nil
			}
			wanted = append(wanted, fmt.Sprint(from.content, want))
		}
	}
	return fmt.Errorf("a share got the wrong state: %s with %v, want one of %v", share, s.layoutOf(s.disks, share), slices.Compact(wanted))
}

// hasParts reports whether a share has the parts of a snapshot. Those that the snapshot lacks must be as before.
func (s *sim) hasParts(r *reversion, share volume, want layout, request restoration) bool {
	for _, v := range s.disks.parts(share) {
		name := strings.TrimPrefix(v.Path, share.Path+"/")
		inNewerPart := request.newest && strings.Contains(name, "/")
		if _, expected := want[name]; !expected && !inNewerPart && r.isChanged(v) {
			return false
		}
	}
	for name, original := range want {
		v, exists := last(filter(s.disks.parts(share), func(v volume) bool { return v.Path == path.Join(share.Path, name) }))
		isLeftOut := !exists || v.family == 0 || !r.isChanged(v)
		mayBeLeftOut := request.allowMissing || original.private || s.waived[original.family]
		isNewer := request.newest && s.follows(v.content, original.content)
		if v.content != original.content && !isNewer && (!isLeftOut || !mayBeLeftOut) {
			return false
		}
	}
	return true
}

// follows reports whether a subvolume can have had the state c after earlier, through writes or a rollback.
func (s *sim) follows(c, earlier content) bool {
	for revived := range s.revived {
		if revived.family == earlier.family && s.includes(c, revived) {
			return true
		}
	}
	return s.includes(c, earlier)
}

// wholeLayout is like layoutOf, but includes the share as ".".
func (s *sim) wholeLayout(disks volumes, share volume) layout {
	whole := s.layoutOf(disks, share)
	whole["."] = part{content: share.content}
	return whole
}

// checkUndone returns an error unless every subvolume that the last rollback changed is as it was before.
func (s *sim) checkUndone(r *reversion, share volume, last undoable) error {
	old, _ := r.before.find(share.UUID)
	previous := s.wholeLayout(r.before, old)
	got := s.wholeLayout(s.disks, share)
	for name := range got {
		want, existed := last.before[name]
		wasChanged := existed && want.content != last.after[name].content
		isBack := existed && got[name].content == want.content
		if !isBack && (wasChanged || got[name].content != previous[name].content) {
			return fmt.Errorf("an undo gave %s the state %v, want %v", share, got, last.before)
		}
	}
	return nil
}

// newestAfterReversion is like candidates for a share that was changed in place. Its versions are in no order then.
func (s *sim) newestAfterReversion(history volumes, share btrfs.UUID) volumes {
	var newest volume
	order := func(v volume) uint64 { return s.moments[v.Origin()].order }
	for _, v := range history {
		if s.shareOf(v) == share && s.trusted(v) && v.reachable() && order(v) >= order(newest) {
			newest = v
		}
	}
	if newest.UUID.IsZero() {
		return history
	}
	continuing := s.continuationsOf(share)
	return filter(s.disks, func(v volume) bool {
		if s.shareOf(v) == share {
			return v.content == newest.content || order(v) >= order(newest)
		}
		return !v.isShare() && continuing[s.shareOf(v)] && v.version >= newest.version
	})
}
