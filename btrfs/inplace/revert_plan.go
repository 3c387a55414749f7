package inplace

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/fstree"
	"btrmesh/internal/ignore"
)

// revertPlan lists the steps that make a live subvolume equal to a snapshot.
//
// The plan pairs each inode of the snapshot with at most one live inode: with its twin, which is the same
// inode in a subvolume of common ancestry, or else with an inode that has its name and type. Inodes without
// a partner are created or removed. No step leaves a record, so an interrupted revert is just another state
// to plan from.
type revertPlan struct {
	revertTrees
	Reversion

	partners   map[uint64]fstree.Handle // the live inodes that the steps need, by their number in the snapshot
	locked     map[fstree.Handle]btrfs.InodeFlags
	deletions  []removal          // of files that get no other name; they come first, to stay within a quota
	rewrites   []uint64           // files of the snapshot whose partners have other content
	restored   []fstree.FileInode // files of the snapshot whose data is restored, in place or not
	placements []placement
	removals   []removal                   // a directory follows its entries
	repairs    map[uint64]btrfs.InodeFlags // inodes of the snapshot whose partners get its attributes and these flags
}

// placement gives a name to an inode of the snapshot, and creates the inode if it has no partner.
type placement struct {
	fstree.EntryName           // in the snapshot
	number           uint64    // in the snapshot, or SubvolumeEntry for an empty directory
	depth            int       // of the directory
	occupant         uint64    // the live inode that has the name; 0 if none
	from             *liveName // the current name of a directory that is moved
}

// liveName is a name in a live directory.
type liveName struct {
	dir  fstree.Handle
	name string
}

type removal struct {
	liveName
	inode fstree.Handle
	isDir bool
}

// stepBytes estimates the metadata that one step writes, including its duplicate.
const stepBytes = 2 << 10

// revertPlanner builds a revertPlan.
type revertPlanner struct {
	*revertPlan
	folder  string // see RevertRequest
	ignored ignore.Filter
	pins    pins
	busy    map[uint64]bool // see reverter

	related    bool            // inodes can have twins
	candidates map[uint64]bool // see [Pool.candidates]
	disowned   map[uint64]bool // inodes that are treated as having no twin
	claimed    map[uint64]bool // hard-linked live files that were paired by name
	replaced   map[uint64]bool // twins that count as replaced unless they also get a new name
	depths     map[uint64]int  // of directories in the snapshot
}

func (p *Pool) planRevert(ctx context.Context, t revertTrees, r RevertRequest, busy map[uint64]bool) (*revertPlan, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if err := btrfs.SyncFS(t.share.Root); err != nil { // the tree search sees neither dirty data nor delayed items
		return nil, err
	}
	pinned, err := p.pinRequestFor(t.share.ID, r.Keep)
	if err != nil {
		return nil, err
	}
	liveRoot, err := t.live.NeedInode(fstree.RootInode)
	if err != nil {
		return nil, err
	}
	toRoot, err := t.to.NeedInode(cmp.Or(t.toDir, fstree.RootInode))
	if err != nil {
		return nil, err
	}
	planner := revertPlanner{
		revertPlan: &revertPlan{
			revertTrees: t, partners: map[uint64]fstree.Handle{}, locked: map[fstree.Handle]btrfs.InodeFlags{},
			repairs: map[uint64]btrfs.InodeFlags{},
		},
		folder: r.Folder, ignored: r.Ignored,
		busy: busy, candidates: map[uint64]bool{}, disowned: map[uint64]bool{}, claimed: map[uint64]bool{},
		replaced: map[uint64]bool{}, depths: map[uint64]int{fstree.RootInode: 0},
		pins: pins{
			opaque: map[fstree.EntryName]bool{}, kept: map[fstree.EntryName]bool{}, mounts: map[fstree.EntryName]bool{},
			moved: map[string]bool{},
		},
	}
	if err := planner.passOver(r.Moved); err != nil {
		return nil, err
	}
	// Only a walk by name can leave out the private directory, ignored or unreadable files, a moved folder, or all but a folder.
	isWhole := pinned.private == "" && r.Ignored.IsZero() && r.Gaps.IsEmpty() && len(planner.pins.moved) == 0 && r.Folder == ""
	planner.related = isWhole && liveRoot.IsSame(toRoot.FileInode)
	if planner.related {
		planner.candidates, err = p.candidates(ctx, t)
		if err != nil {
			return nil, err
		}
	}
	if r.Share.Top {
		err = planner.pinInTop(pinned)
	} else {
		err = planner.pinAll(pinned)
	}
	if err != nil {
		return nil, err
	}
	if err := planner.pinGaps(ctx, r.Gaps, toRoot); err != nil {
		return nil, err
	}
	if !r.Ignored.IsZero() {
		top := cmp.Or(r.From, ".")
		if _, err := planner.pinIgnored(ctx, liveRoot, toRoot, top, r.Ignored.Top().At(top)); err != nil {
			return nil, err
		}
	}
	if r.KeepsReadable {
		hasPinned, err := planner.pinReadable(ctx, liveRoot, toRoot)
		if err != nil {
			return nil, err
		}
		planner.related = planner.related && !hasPinned
	}
	switch {
	case r.Folder != "":
		err = planner.compareFolder(ctx, r, pinned)
	case planner.related:
		err = planner.compareCandidates(ctx)
	default:
		err = planner.compareDirs(ctx, liveRoot, toRoot, 0)
	}
	if err != nil {
		return nil, err
	}
	return planner.finish()
}

func (p *revertPlanner) finish() (*revertPlan, error) {
	// A directory can be moved into another once all ancestors of that one are in place.
	slices.SortStableFunc(p.placements, func(a, b placement) int { return cmp.Compare(a.depth, b.depth) })
	p.splitRemovals()
	p.Replaced += int64(len(p.replaced))
	p.NeedBytes += p.steps() * stepBytes
	needsLocks := len(p.locked) > 0
	for _, flags := range p.repairs {
		needsLocks = needsLocks || flags&fstree.LockFlags != 0
	}
	if needsLocks {
		return p.revertPlan, checkCanUnlock()
	}
	return p.revertPlan, nil
}

// splitRemovals turns the removals that need not wait for the placements into deletions.
func (p *revertPlan) splitRemovals() {
	placed := map[uint64]bool{}
	for _, step := range p.placements {
		placed[p.partners[step.number].Number] = true
	}
	all := p.removals
	p.removals = nil
	for _, step := range all {
		if step.isDir || placed[step.inode.Number] {
			p.removals = append(p.removals, step)
		} else {
			p.deletions = append(p.deletions, step)
		}
	}
}

func (p *revertPlan) steps() int64 {
	return int64(len(p.deletions) + len(p.rewrites) + len(p.placements) + len(p.removals) + len(p.repairs))
}

// disown ends the pairing of an inode with its twin.
func (p *revertPlanner) disown(inode fstree.FullInode) {
	if inode.Number > fstree.RootInode {
		p.disowned[inode.Number] = true
		p.candidates[inode.Number] = true
	}
}

func (p *revertPlanner) areTwins(a, b fstree.FullInode) bool {
	return p.related && a.Exists() && a.IsSame(b.FileInode) && a.Format() == b.Format() && !p.disowned[a.Number]
}

// twinIn returns the twin of an inode in the other tree, or zero.
func (p *revertPlanner) twinIn(other fstree.Tree, inode fstree.FullInode) (fstree.FullInode, error) {
	if !p.related {
		return fstree.FullInode{}, nil
	}
	twin, err := other.FindInode(inode.Number)
	if err != nil || !p.areTwins(inode, twin) {
		return fstree.FullInode{}, err
	}
	return twin, nil
}

// compareCandidates compares the twins among the candidates. It reaches all other inodes through the
// directories.
func (p *revertPlanner) compareCandidates(ctx context.Context) error {
	dirs := map[uint64]bool{}
	for _, number := range slices.Sorted(maps.Keys(p.candidates)) {
		live, to, err := p.versions(ctx, number)
		if err != nil {
			return err
		}
		if !live.Exists() || !to.Exists() {
			continue
		}
		if p.areTwins(live, to) && to.IsDir() {
			dirs[number] = true
			continue
		}
		if p.areTwins(live, to) {
			if err := p.compareTwinFiles(ctx, live, to); err != nil {
				return err
			}
		}
		if !p.areTwins(live, to) { // entries with this number look equal, but are not
			if err := p.addParents(dirs, number); err != nil {
				return err
			}
		}
	}
	for _, number := range slices.Sorted(maps.Keys(dirs)) {
		live, to, err := p.versions(ctx, number)
		if err != nil {
			return err
		}
		if !p.areTwins(live, to) {
			continue
		}
		depth, err := p.depthOf(number)
		if err != nil {
			return err
		}
		if err := p.compareDirs(ctx, live, to, depth); err != nil {
			return err
		}
	}
	return nil
}

// versions returns the inodes that have a number in each tree.
func (p *revertPlanner) versions(ctx context.Context, number uint64) (live, to fstree.FullInode, err error) {
	if ctx.Err() != nil {
		return live, to, context.Cause(ctx)
	}
	to, err = p.to.FindInode(number)
	if err != nil {
		return live, to, err
	}
	live, err = p.live.FindInode(number)
	return live, to, err
}

// addParents adds the directories in which either tree has an inode number.
func (p *revertPlanner) addParents(dirs map[uint64]bool, number uint64) error {
	for _, t := range []fstree.Tree{p.live, p.to} {
		names, err := t.NamesOf(number)
		if err != nil {
			return err
		}
		for _, name := range names {
			dirs[name.Dir] = true
		}
	}
	return nil
}

func (p *revertPlanner) depthOf(dir uint64) (int, error) {
	if depth, known := p.depths[dir]; known {
		return depth, nil
	}
	name, err := p.to.NameOf(dir)
	if err != nil {
		return 0, err
	}
	depth, err := p.depthOf(name.Dir)
	p.depths[dir] = depth + 1
	return depth + 1, err
}

func (p *revertPlanner) compareTwinFiles(ctx context.Context, live, to fstree.FullInode) error {
	verdict, err := p.compareFiles(ctx, live, to)
	switch verdict {
	case fileUnusable:
		p.disown(live)
	case fileRepaired:
		p.replaced[to.Number] = true
	case fileEqual:
	}
	return err
}

// fileVerdict says whether a live file can be the partner of a file in the snapshot.
type fileVerdict int

const (
	fileUnusable fileVerdict = iota
	fileEqual
	fileRepaired // in place
)

// compareFiles compares two inodes of one type other than directory, and plans the repair if there is one.
func (p *revertPlanner) compareFiles(ctx context.Context, live, to fstree.FullInode) (fileVerdict, error) {
	same, err := p.sameContent(ctx, live, to)
	if errors.Is(err, unix.ENOENT) || errors.Is(err, io.EOF) { // deleted or truncated while a busy share is planned
		same, err = false, nil
	}
	if err != nil {
		return fileUnusable, p.to.FailAt("compare", to.Number, "", err)
	}
	if same {
		sameAttributes, err := p.sameAttributes(live, to)
		if err != nil || sameAttributes && live.Times[1] == to.Times[1] {
			return fileEqual, err
		}
	}
	if isShared, err := p.isLinkedOutside(live); err != nil || isShared {
		return fileUnusable, err
	}
	if !same {
		// The program that put another file under this name may still have it open.
		isTrusted := p.areTwins(live, to) || live.UID == to.UID
		isWritable := to.IsRegular() && live.Flags&fstree.FlagVerity == 0 && !p.busy[live.Number]
		if !isTrusted || !isWritable {
			return fileUnusable, nil
		}
		p.rewrites = append(p.rewrites, to.Number)
		p.repair(live, to)
		return fileRepaired, p.countData(to)
	}
	p.repair(live, to)
	return fileRepaired, nil
}

// sameContent compares the parts of two inodes that restoreAttributes cannot change.
func (t revertTrees) sameContent(ctx context.Context, live, to fstree.FullInode) (bool, error) {
	switch to.Format() {
	case unix.S_IFREG:
		if (live.Flags^t.wantedFlags(live, to))&fstree.DataFlags != 0 {
			return false, nil
		}
		return t.sameData(ctx, live, to)
	case unix.S_IFLNK:
		have, err := t.live.LinkTarget(live.Number)
		if err != nil {
			return false, err
		}
		want, err := t.to.LinkTarget(to.Number)
		return have == want, err
	}
	return live.Device == to.Device, nil
}

// countData accounts for a file whose content is restored. Its repair must be planned.
func (p *revertPlanner) countData(to fstree.FullInode) error {
	const extentBytes = 256 // a file extent item and its back reference, duplicated
	if !to.IsRegular() {
		return nil
	}
	extents, err := p.to.DataExtents(to, p.blockSize)
	p.restored = append(p.restored, to.FileInode)
	p.Bytes += int64(to.Size)
	for _, e := range extents {
		p.NeedBytes += extentBytes + 2*int64(len(e.Inline))
	}
	changesMode := (to.Flags^p.repairs[to.Number])&fstree.FlagNoCOW != 0
	if changesMode || to.Flags&(fstree.FlagNoChecksums|fstree.FlagNoCOW) == fstree.FlagNoChecksums { // may have to be copied
		p.NeedBytes += int64(to.Allocated)
	}
	return err
}

// repair plans to give the attributes of to to its partner live.
func (p *revertPlanner) repair(live, to fstree.FullInode) {
	p.repairs[to.Number] = p.wantedFlags(live, to)
	p.partners[to.Number] = live.Handle()
	p.unlock(live)
}

// flagsOfNew returns the flags of an inode that is created for to in a directory. occupant has its name now, or is zero.
func (p *revertPlanner) flagsOfNew(in *dirPair, occupant, to fstree.FullInode) btrfs.InodeFlags {
	if occupant.Format() != to.Format() {
		inherited := in.live.Flags
		if !in.live.Exists() {
			inherited = p.repairs[in.to.Number]
		}
		occupant.Flags = to.Flags | inherited&fstree.FlagNoCOW
	}
	return p.wantedFlags(occupant, to)
}

// unlock notes that a step changes a live inode or its names.
func (p *revertPlanner) unlock(live fstree.FullInode) {
	if live.Flags&fstree.LockFlags != 0 {
		p.locked[live.Handle()] = live.Flags
	}
}
