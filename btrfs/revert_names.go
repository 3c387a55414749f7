package btrfs

import (
	"context"
	"errors"

	"golang.org/x/sys/unix"
)

// dirPair is a live directory and its partner in the snapshot. live is zero if it must be created. to is
// zero if the directory must be emptied.
type dirPair struct {
	live, to fullInode
	depth    int
	changed  bool // a step adds or removes an entry
}

// compareDirs plans the steps that give a live directory the entries and attributes of its partner. It
// descends into the subdirectories that have no twin.
func (p *revertPlanner) compareDirs(ctx context.Context, live, to fullInode, depth int) error {
	have, err := p.live.list(live.number)
	if err != nil {
		return err
	}
	want, err := p.to.list(to.number)
	if err != nil {
		return err
	}
	surplus := make(map[string]uint64, len(have))
	for _, entry := range have {
		surplus[entry.name] = entry.number
	}
	dirs := &dirPair{live: live, to: to, depth: depth}
	for _, entry := range want {
		if err := p.compareEntry(ctx, dirs, entry.name, surplus[entry.name], entry.number); err != nil {
			return err
		}
		delete(surplus, entry.name)
	}
	for _, entry := range have {
		if surplus[entry.name] == 0 {
			continue
		}
		if err := p.compareEntry(ctx, dirs, entry.name, entry.number, 0); err != nil {
			return err
		}
	}
	if dirs.changed {
		p.unlock(live)
	}
	if !to.exists() || !live.exists() {
		return nil
	}
	same, err := p.sameAttributes(live, to)
	if !same {
		p.Directories++
	}
	if !same || dirs.changed || live.times[1] != to.times[1] {
		p.repair(live, to)
	}
	return err
}

// entryInode returns the inode that a directory entry refers to. It has only a number for a stub.
func (t fileTree) entryInode(number uint64) (fullInode, error) {
	if number == 0 || number == subvolumeEntry {
		return fullInode{fileInode: fileInode{number: number}}, nil
	}
	return t.needInode(number)
}

// isFile reports whether i exists and is neither a directory nor a stub.
func (i fullInode) isFile() bool { return i.mode != 0 && !i.isDir() }

// compareEntry plans the steps for one name. An inode number is 0 on the side that lacks the name.
func (p *revertPlanner) compareEntry(ctx context.Context, dirs *dirPair, name string, liveNumber, toNumber uint64) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	entry := entryName{dirs.live.number, name}
	isUnchanged := liveNumber == toNumber && (toNumber == subvolumeEntry || p.related && !p.candidates[toNumber])
	if isUnchanged || p.pins.opaque[entry] {
		return nil
	}
	live, err := p.live.entryInode(liveNumber)
	if err != nil && !errors.Is(err, unix.ENOENT) { // ENOENT: deleted while a busy share is planned
		return err
	}
	to, err := p.to.entryInode(toNumber)
	if err != nil {
		return err
	}
	if p.areTwins(live, to) {
		return nil
	}
	if !to.exists() && p.pins.mounts[entry] {
		return nil // what the mount hides is left alone
	}
	if p.pins.kept[entry] && (!to.exists() || to.isDir() && live.number == subvolumeEntry) {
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
	if partner.exists() && partner.number == live.number {
		return nil // another name of a file that is already paired
	}
	if !partner.exists() && !liveTwin.exists() && !p.claimed[live.number] {
		paired, err := p.pairByName(ctx, live, to, dirs.depth+1)
		if err != nil || paired {
			return err
		}
	}

	dirs.changed = true
	p.count(live, to, liveTwin.exists())
	if live.exists() {
		if err := p.checkNotPinned(entry); err != nil {
			return err
		}
		if err := p.evict(ctx, liveName{dirs.live.handle(), name}, live, liveTwin.exists()); err != nil {
			return err
		}
	}
	if !to.exists() {
		return nil
	}
	step := placement{entryName: entryName{dirs.to.number, name}, number: to.number, depth: dirs.depth, occupant: live.number}
	return p.place(ctx, step, partner, to, p.flagsOfNew(dirs, live, to))
}

// partnerOf returns the live inode that an inode of the snapshot is already paired with, or zero.
func (p *revertPlanner) partnerOf(to fullInode) (fullInode, error) {
	if h, paired := p.partners[to.number]; paired {
		return p.live.findInode(h.number) // it may be deleted while a busy share is planned
	}
	return p.twinIn(p.live, to)
}

// pairByName pairs two inodes that have the same name and no other partner, if their types allow it.
func (p *revertPlanner) pairByName(ctx context.Context, live, to fullInode, depth int) (paired bool, err error) {
	_, isCreated := p.repairs[to.number]
	switch {
	case live.isDir() && to.number == subvolumeEntry:
		return true, p.empty(ctx, live)
	case live.isDir() && to.isDir():
		return true, p.compareDirs(ctx, live, to, depth)
	case !live.isFile() || live.format() != to.format() || isCreated:
		return false, nil
	}
	verdict, err := p.compareFiles(ctx, live, to)
	if err != nil || verdict == fileUnusable {
		return false, err
	}
	if verdict == fileRepaired {
		p.Replaced++
	}
	if live.links > 1 {
		p.claimed[live.number] = true
	}
	if to.links > 1 {
		p.partners[to.number] = live.handle()
	}
	return true, nil
}

// empty plans to remove the entries of a live directory or stub.
func (p *revertPlanner) empty(ctx context.Context, live fullInode) error {
	if !live.isDir() {
		return nil
	}
	return p.compareDirs(ctx, live, fullInode{}, 0)
}

// count accounts for a name that passes from the inode live to the inode to.
func (p *revertPlanner) count(live, to fullInode, liveHasTwin bool) {
	switch {
	case live.isFile() && to.isFile():
		p.Replaced++
	case live.isFile():
		p.Removed++
	case to.isFile():
		p.Restored++
	}
	delete(p.replaced, to.number)
	if live.exists() && !live.isFile() && !liveHasTwin {
		p.Directories++
	}
	if to.exists() && !to.isFile() {
		p.Directories++
	}
}

// evict plans to take a name away from a live inode. A directory with a twin loses it by being moved.
func (p *revertPlanner) evict(ctx context.Context, name liveName, live fullInode, hasTwin bool) error {
	p.unlock(live)
	if live.isDir() && hasTwin {
		return nil
	}
	if err := p.empty(ctx, live); err != nil {
		return err
	}
	p.removals = append(p.removals, removal{name, live.handle(), !live.isFile()})
	return nil
}

// place completes a placement for the inode to, whose partner is zero if it has none. It is then created with flags.
func (p *revertPlanner) place(ctx context.Context, step placement, partner, to fullInode, flags InodeFlags) error {
	if partner.isDir() {
		from, err := p.live.nameOf(partner.number)
		if err != nil {
			return err
		}
		parent, err := p.live.needInode(from.dir)
		if err != nil {
			return err
		}
		step.from = &liveName{parent.handle(), from.name}
	}
	p.placements = append(p.placements, step)
	_, isCreated := p.repairs[to.number]
	switch {
	case partner.exists():
		p.partners[to.number] = partner.handle()
		p.unlock(partner)
	case to.isDir():
		p.repairs[to.number] = flags
		return p.compareDirs(ctx, fullInode{}, to, step.depth+1)
	case to.isFile() && !isCreated:
		p.repairs[to.number] = flags
		return p.countData(to)
	}
	return nil
}
