package inplace

import (
	"context"
	"errors"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/fstree"
)

// dirPair is a live directory and its partner in the snapshot. live is zero if it must be created. to is
// zero if the directory must be emptied.
type dirPair struct {
	live, to fstree.FullInode
	depth    int
	changed  bool // a step adds or removes an entry
}

// compareDirs plans the steps that give a live directory the entries and attributes of its partner. It
// descends into the subdirectories that have no twin.
func (p *revertPlanner) compareDirs(ctx context.Context, live, to fstree.FullInode, depth int) error {
	have, err := p.live.List(live.Number)
	if err != nil {
		return err
	}
	want, err := p.to.List(to.Number)
	if err != nil {
		return err
	}
	surplus := make(map[string]uint64, len(have))
	for _, entry := range have {
		surplus[entry.Name] = entry.Number
	}
	dirs := &dirPair{live: live, to: to, depth: depth}
	for _, entry := range want {
		if err := p.compareEntry(ctx, dirs, entry.Name, surplus[entry.Name], entry.Number); err != nil {
			return err
		}
		delete(surplus, entry.Name)
	}
	for _, entry := range have {
		if surplus[entry.Name] == 0 {
			continue
		}
		if err := p.compareEntry(ctx, dirs, entry.Name, entry.Number, 0); err != nil {
			return err
		}
	}
	if dirs.changed {
		p.unlock(live)
	}
	if !to.Exists() || !live.Exists() {
		return nil
	}
	same, err := p.sameAttributes(live, to)
	if !same {
		p.Directories++
	}
	if !same || dirs.changed || live.Times[1] != to.Times[1] {
		p.repair(live, to)
	}
	return err
}

// compareEntry plans the steps for one name. An inode number is 0 on the side that lacks the name.
func (p *revertPlanner) compareEntry(ctx context.Context, dirs *dirPair, name string, liveNumber, toNumber uint64) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	entry := fstree.EntryName{Dir: dirs.live.Number, Name: name}
	isUnchanged := liveNumber == toNumber && (toNumber == fstree.SubvolumeEntry || p.related && !p.candidates[toNumber])
	if isUnchanged || p.pins.opaque[entry] {
		return nil
	}
	live, err := p.live.EntryInode(liveNumber)
	if err != nil && !errors.Is(err, unix.ENOENT) { // ENOENT: deleted while a busy share is planned
		return err
	}
	to, err := p.to.EntryInode(toNumber)
	if err != nil {
		return err
	}
	if p.areTwins(live, to) {
		return nil
	}
	if !to.Exists() && p.pins.mounts[entry] {
		return nil // what the mount hides is left alone
	}
	if p.pins.kept[entry] && (!to.Exists() || to.IsDir() && live.Number == fstree.SubvolumeEntry) {
		return p.empty(ctx, live)
	}
	liveTwin, err := p.twinIn(p.to, live)
	if err != nil {
		return err
	}
	partner, err := p.partnerOf(to)
	if err != nil {
		return err
	}
	if partner.Exists() && partner.Number == live.Number {
		return nil // another name of a file that is already paired
	}
	if !partner.Exists() && !liveTwin.Exists() && !p.claimed[live.Number] {
		paired, err := p.pairByName(ctx, live, to, dirs.depth+1)
		if err != nil || paired {
			return err
		}
	}

	dirs.changed = true
	p.count(live, to, liveTwin.Exists())
	if live.Exists() {
		if err := p.checkNotPinned(entry); err != nil {
			return err
		}
		if err := p.evict(ctx, liveName{dirs.live.Handle(), name}, live, liveTwin.Exists()); err != nil {
			return err
		}
	}
	if !to.Exists() {
		return nil
	}
	step := placement{
		Dir: dirs.to.Number, Name: name, number: to.Number, depth: dirs.depth, occupant: live.Number,
	}
	return p.place(ctx, step, partner, to, p.flagsOfNew(dirs, live, to))
}

// partnerOf returns the live inode that an inode of the snapshot is already paired with, or zero.
func (p *revertPlanner) partnerOf(to fstree.FullInode) (fstree.FullInode, error) {
	if h, paired := p.partners[to.Number]; paired {
		return p.live.FindInode(h.Number) // it may be deleted while a busy share is planned
	}
	return p.twinIn(p.live, to)
}

// pairByName pairs two inodes that have the same name and no other partner, if their types allow it.
func (p *revertPlanner) pairByName(ctx context.Context, live, to fstree.FullInode, depth int) (paired bool, err error) {
	_, isCreated := p.repairs[to.Number]
	switch {
	case live.IsDir() && to.Number == fstree.SubvolumeEntry:
		return true, p.empty(ctx, live)
	case live.IsDir() && to.IsDir():
		return true, p.compareDirs(ctx, live, to, depth)
	case !live.IsFile() || live.Format() != to.Format() || isCreated:
		return false, nil
	}
	verdict, err := p.compareFiles(ctx, live, to)
	if err != nil || verdict == fileUnusable {
		return false, err
	}
	if verdict == fileRepaired {
		p.Replaced++
	}
	if live.Links > 1 {
		p.claimed[live.Number] = true
	}
	if to.Links > 1 {
		p.partners[to.Number] = live.Handle()
	}
	return true, nil
}

// empty plans to remove the entries of a live directory or stub.
func (p *revertPlanner) empty(ctx context.Context, live fstree.FullInode) error {
	if !live.IsDir() {
		return nil
	}
	return p.compareDirs(ctx, live, fstree.FullInode{}, 0)
}

// count accounts for a name that passes from the inode live to the inode to.
func (p *revertPlanner) count(live, to fstree.FullInode, liveHasTwin bool) {
	switch {
	case live.IsFile() && to.IsFile():
		p.Replaced++
	case live.IsFile():
		p.Removed++
	case to.IsFile():
		p.Restored++
	}
	delete(p.replaced, to.Number)
	if live.Exists() && !live.IsFile() && !liveHasTwin {
		p.Directories++
	}
	if to.Exists() && !to.IsFile() {
		p.Directories++
	}
}

// evict plans to take a name away from a live inode. A directory with a twin loses it by being moved.
func (p *revertPlanner) evict(ctx context.Context, name liveName, live fstree.FullInode, hasTwin bool) error {
	p.unlock(live)
	if live.IsDir() && hasTwin {
		return nil
	}
	if err := p.empty(ctx, live); err != nil {
		return err
	}
	p.removals = append(p.removals, removal{name, live.Handle(), !live.IsFile()})
	return nil
}

// place completes a placement for the inode to, whose partner is zero if it has none. It is then created with flags.
func (p *revertPlanner) place(ctx context.Context, step placement, partner, to fstree.FullInode, flags btrfs.InodeFlags) error {
	if partner.IsDir() {
		from, err := p.live.NameOf(partner.Number)
		if err != nil {
			return err
		}
		parent, err := p.live.NeedInode(from.Dir)
		if err != nil {
			return err
		}
		step.from = &liveName{parent.Handle(), from.Name}
	}
	p.placements = append(p.placements, step)
	_, isCreated := p.repairs[to.Number]
	switch {
	case partner.Exists():
		p.partners[to.Number] = partner.Handle()
		p.unlock(partner)
	case to.IsDir():
		p.repairs[to.Number] = flags
		return p.compareDirs(ctx, fstree.FullInode{}, to, step.depth+1)
	case to.IsFile() && !isCreated:
		p.repairs[to.Number] = flags
		return p.countData(to)
	}
	return nil
}
