package inplace

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/internal/fstree"
)

// errBusy means that a file cannot be rewritten because it is being read or executed. The next plan replaces it.
var errBusy = errors.New("a program is using the file")

// errNewer means that a step was omitted, because a program has saved or deleted a file at its path. That counts as
// having happened after the revert.
var errNewer = errors.New("a program has changed the file")

// revertProgress counts steps across the plans of one revert.
type revertProgress struct {
	report      func(done, total int64) // may be nil
	done, total int64
}

// runSteps calls do for each step.
func runSteps[T any](ctx context.Context, progress *revertProgress, steps []T, do func(T) error) error {
	for _, step := range steps {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := do(step); err != nil {
			return err
		}
		progress.done++
		if progress.report != nil {
			progress.report(progress.done, progress.total)
		}
	}
	return nil
}

// apply carries out the plan. If it adds files to r.busy, it returns errBusy before the placements. The steps up to
// there can be repeated.
func (p *revertPlan) apply(ctx context.Context, r *reverter) (err error) {
	progress := &r.progress
	progress.total = progress.done + p.steps()
	defer func() { err = errors.Join(err, p.relock()) }()
	for live, flags := range p.locked {
		if err := p.live.SetAccessFlags(live, flags&^fstree.LockFlags); err != nil && !errors.Is(err, unix.ENOENT) {
			return p.live.FailAt("unlock", live.Number, "", err)
		}
	}
	parked := map[liveName]string{}
	remove := func(step removal) error {
		return r.outcome(p.live, "remove", fstree.EntryName{Dir: step.dir.Number, Name: step.name}, p.applyRemoval(ctx, r, step, parked))
	}
	if err := runSteps(ctx, progress, p.deletions, remove); err != nil {
		return err
	}
	known := len(r.busy)
	err = runSteps(ctx, progress, p.rewrites, func(number uint64) error {
		return r.outcome(p.to, "restore", fstree.EntryName{Dir: number}, p.rewrite(ctx, r, number))
	})
	if err != nil {
		return err
	}
	if len(r.busy) > known {
		return errBusy
	}
	err = runSteps(ctx, progress, p.placements, func(step placement) error {
		return r.outcome(p.to, "restore", step.EntryName, p.applyPlacement(ctx, step, parked))
	})
	if err != nil {
		return err
	}
	if err := runSteps(ctx, progress, p.removals, remove); err != nil {
		return err
	}
	return runSteps(ctx, progress, slices.Sorted(maps.Keys(p.repairs)), func(number uint64) error {
		err := p.applyRepair(number)
		if errors.Is(err, unix.ENOENT) {
			err = errNewer
		}
		return r.outcome(p.to, "restore attributes of", fstree.EntryName{Dir: number}, err)
	})
}

// outcome adds the path to the error of a step. It reports a step that was omitted, which is no failure.
func (r *reverter) outcome(in fstree.Tree, op string, at fstree.EntryName, err error) error {
	if !errors.Is(err, errNewer) {
		return in.FailAt(op, at.Dir, at.Name, err)
	}
	if r.Left != nil {
		r.Left(in.Describe(at.Dir, at.Name))
	}
	return nil
}

// relock gives their flags back to the unlocked inodes that were neither repaired nor deleted.
func (p *revertPlan) relock() error {
	for live, flags := range p.locked {
		if err := p.live.SetAccessFlags(live, flags); err != nil && !errors.Is(err, unix.ENOENT) {
			return p.live.FailAt("lock", live.Number, "", err)
		}
	}
	return nil
}

// rewrite restores the content of a file in place, or adds the file to r.busy.
func (p *revertPlan) rewrite(ctx context.Context, r *reverter, number uint64) (err error) {
	partner := p.partners[number]
	if r.rewritten[partner] == number {
		return nil
	}
	to, err := p.to.NeedInode(number)
	if err != nil {
		return err
	}
	file, err := r.openForRewrite(ctx, partner)
	if errors.Is(err, errBusy) {
		r.busy[partner.Number] = true
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	live, err := p.live.NeedInode(partner.Number)
	if err != nil {
		return err
	}
	if err := restrictAccess(file.File, to); err != nil {
		return err
	}
	r.rewritten[partner] = number
	return p.restoreData(ctx, file.File, live, to, p.repairs[number])
}

// restrictAccess leaves a file to the owner that it has in the snapshot, until its attributes are restored.
// The old content must not appear under the present permissions, and half a program must not run.
func restrictAccess(file *os.File, to fstree.FullInode) error {
	if err := file.Chown(int(to.UID), int(to.GID)); err != nil {
		return err
	}
	return file.Chmod(os.FileMode(to.Mode & 0o600))
}

// applyPlacement moves the occupant of a name aside, records its temporary name in parked, and gives the
// name to the right inode. The occupant may still be needed elsewhere, so it is removed later.
func (p *revertPlan) applyPlacement(ctx context.Context, step placement, parked map[liveName]string) error {
	at := liveName{p.partners[step.Dir], step.Name}
	dir, err := p.live.OpenHandle(at.dir, unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if err := vacate(dir, at, step.occupant, parked); err != nil {
		return err
	}
	partner, exists := p.partners[step.number]
	switch {
	case step.number == fstree.SubvolumeEntry:
		return makePlainDir(dir, step.Name)
	case step.from != nil:
		return p.moveDir(partner, *step.from, dir, step.Name, parked)
	case !exists:
		return p.create(ctx, dir, step.Name, step.number)
	}
	file, err := p.live.OpenHandle(partner, unix.O_PATH)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	err = unix.Linkat(int(file.Fd()), "", int(dir.Fd()), step.Name, unix.AT_EMPTY_PATH)
	if errors.Is(err, unix.EEXIST) {
		return errNewer
	}
	return err
}

// gone is the temporary name of an entry that no longer exists.
const gone = ""

// vacate frees the name at in dir, if occupant still has it.
func vacate(dir *os.File, at liveName, occupant uint64, parked map[liveName]string) error {
	if _, hasLeft := parked[at]; hasLeft || occupant == 0 {
		return nil
	}
	if occupant == fstree.SubvolumeEntry { // a stub cannot be renamed
		parked[at] = gone
		return removePlainDir(dir, at.name)
	}
	if err := checkEntry(dir, at.name, occupant); err != nil {
		return err
	}
	parked[at] = temporaryName()
	return renameEntry(dir, at.name, parked[at])
}

func temporaryName() string { return btrfs.DirName + "-revert-" + rand.Text() }

// checkEntry verifies that a name still refers to an inode.
func checkEntry(dir *os.File, name string, number uint64) error {
	st, err := statEntry(dir, name)
	if err == nil && st.Ino != number {
		return fstree.ErrConcurrentChange
	}
	return err
}

// currentName returns the name that an entry has now.
func currentName(at liveName, parked map[liveName]string) string {
	if name, isParked := parked[at]; isParked {
		return name
	}
	return at.name
}

func (p *revertPlan) moveDir(moved fstree.Handle, from liveName, dir *os.File, name string, parked map[liveName]string) error {
	source, err := p.live.OpenHandle(from.dir, unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer source.Close() //nolint:errcheck // opened for reading
	old := currentName(from, parked)
	if err := checkEntry(source, old, moved.Number); err != nil {
		return err
	}
	parked[from] = gone
	return unix.Renameat2(int(source.Fd()), old, int(dir.Fd()), name, unix.RENAME_NOREPLACE)
}

// create makes a partner for an inode of the snapshot. Only root can use it until it is repaired.
func (p *revertPlan) create(ctx context.Context, dir *os.File, name string, number uint64) error {
	to, err := p.to.NeedInode(number)
	if err != nil {
		return err
	}
	file, err := p.createInode(dir, name, to)
	if errors.Is(err, unix.EEXIST) && !to.IsDir() {
		return errNewer
	}
	if err != nil {
		return err
	}
	var closer io.Closer = file
	if to.IsRegular() {
		closer, err = fstree.LeaseNew(ctx, file)
		if err != nil {
			return err
		}
	}
	live, err := p.inodeOfNew(file, to)
	if err == nil && to.IsRegular() {
		err = p.restoreData(ctx, file, live, to, p.repairs[number])
	}
	p.partners[number] = live.Handle()
	return errors.Join(err, closer.Close())
}

// unrepairedDirMode is the mode of a new directory until it is repaired.
const unrepairedDirMode = 0

// createInode creates and opens an inode of the same type as to. A regular file is open for writing.
func (t revertTrees) createInode(dir *os.File, name string, to fstree.FullInode) (*os.File, error) {
	var err error
	switch to.Format() {
	case unix.S_IFREG:
		return btrfs.OpenBeneath(dir, name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL)
	case unix.S_IFDIR:
		err = unix.Mkdirat(int(dir.Fd()), name, unrepairedDirMode)
	case unix.S_IFLNK:
		var target string
		target, err = t.to.LinkTarget(to.Number)
		if err == nil {
			err = unix.Symlinkat(target, int(dir.Fd()), name)
		}
	default:
		err = unix.Mknodat(int(dir.Fd()), name, to.Format(), int(to.Device))
	}
	if err != nil {
		return nil, err
	}
	return btrfs.OpenBeneath(dir, name, unix.O_PATH|unix.O_NOFOLLOW)
}

// inodeOfNew reads an inode that was just created, and verifies that nobody has written to it or swapped it.
func (p *revertPlan) inodeOfNew(file *os.File, to fstree.FullInode) (fstree.FullInode, error) {
	var st unix.Stat_t
	if err := unix.Fstat(int(file.Fd()), &st); err != nil {
		return fstree.FullInode{}, err
	}
	wasWritten := to.IsRegular() && st.Size > 0
	if wasWritten || st.Mode&unix.S_IFMT != to.Format() || int(st.Uid) != os.Geteuid() || st.Ino <= fstree.RootInode {
		return fstree.FullInode{}, fstree.ErrConcurrentChange
	}
	return p.live.NeedInode(st.Ino)
}

func (p *revertPlan) applyRemoval(ctx context.Context, r *reverter, step removal, parked map[liveName]string) error {
	name := currentName(step.liveName, parked)
	if name == gone {
		return nil
	}
	parked[step.liveName] = gone
	err := p.removeEntry(ctx, r, step, name)
	switch isParked := name != step.name; {
	case errors.Is(err, unix.ENOENT):
		return nil
	case errors.Is(err, errNewer) && isParked: // it cannot stay under its temporary name
		return fstree.ErrConcurrentChange
	}
	return err
}

func (p *revertPlan) removeEntry(ctx context.Context, r *reverter, step removal, name string) error {
	dir, err := p.live.OpenHandle(step.dir, unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if !step.isDir {
		return r.unlinkSaved(ctx, dir, name, step.inode)
	}
	err = removePlainDir(dir, name)
	if errors.Is(err, unix.ENOTEMPTY) {
		return errNewer
	}
	return err
}

// removePlainDir removes an empty directory or a stub. Unlike rmdir(2), it refuses an empty subvolume.
func removePlainDir(dir *os.File, name string) error {
	st, err := statEntry(dir, name)
	if err != nil {
		return err
	}
	if st.Ino == fstree.RootInode {
		return fstree.ErrConcurrentChange
	}
	return unix.Unlinkat(int(dir.Fd()), name, unix.AT_REMOVEDIR)
}

// makePlainDir creates a directory with the mode of a stub, regardless of the umask.
func makePlainDir(dir *os.File, name string) error {
	if err := unix.Mkdirat(int(dir.Fd()), name, 0o755); err != nil {
		return err
	}
	made, err := btrfs.OpenBeneath(dir, name, unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	return errors.Join(made.Chmod(0o755), made.Close())
}

// applyRepair restores the attributes and flags of an inode. It must follow all other steps, because they
// change times, and because an immutable inode refuses them.
func (p *revertPlan) applyRepair(number uint64) error {
	partner, flags := p.partners[number], p.repairs[number]
	to, err := p.to.NeedInode(number)
	if err != nil {
		return err
	}
	// The item may lag behind, but only in changes that this plan made.
	live, err := p.live.NeedInode(partner.Number)
	if err != nil {
		return err
	}
	// restoreData has settled FlagNoCOW for a file.
	if to.IsDir() && (live.Flags^flags)&fstree.DataFlags != 0 {
		dir, err := p.live.OpenHandle(partner, unix.O_RDONLY|unix.O_DIRECTORY)
		if err != nil {
			return err
		}
		if err := errors.Join(fstree.SetDataFlags(dir, flags), dir.Close()); err != nil {
			return err
		}
	}
	if err := p.restoreAttributes(partner, to); err != nil {
		return err
	}
	hasFlags := (live.Flags|flags)&fstree.AccessFlags != 0
	if hasFlags && (to.IsDir() || to.IsRegular()) {
		if err := p.live.SetAccessFlags(partner, flags); err != nil {
			return fmt.Errorf("set flags: %w", err)
		}
	}
	delete(p.locked, partner)
	return nil
}
