package btrfs

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// errRunning means that a file cannot be rewritten because it is being executed. The next plan replaces it.
var errRunning = errors.New("a program is running")

// errConcurrentChange means that another process changed an entry during a revert.
var errConcurrentChange = errors.New("another process changed it during the revert")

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

// apply carries out the plan. It adds the files that are being executed to running, and then returns
// errRunning before the placements.
func (p *revertPlan) apply(ctx context.Context, progress *revertProgress, running map[uint64]bool) (err error) {
	progress.total = progress.done + p.steps()
	defer func() { err = errors.Join(err, p.relock()) }()
	for live, flags := range p.locked {
		if err := p.live.setAccessFlags(live, flags&^lockFlags); err != nil {
			return p.live.failAt("unlock", live.number, "", err)
		}
	}
	parked := map[liveName]string{}
	remove := func(step removal) error {
		return p.live.failAt("remove", step.dir.number, step.name, p.applyRemoval(step, parked))
	}
	if err := runSteps(ctx, progress, p.deletions, remove); err != nil {
		return err
	}
	known := len(running)
	err = runSteps(ctx, progress, p.rewrites, func(number uint64) error {
		err := p.rewrite(ctx, number)
		if errors.Is(err, unix.ETXTBSY) {
			running[p.partners[number].number] = true
			return nil
		}
		return p.to.failAt("restore", number, "", err)
	})
	if err != nil {
		return err
	}
	if len(running) > known {
		return errRunning
	}
	err = runSteps(ctx, progress, p.placements, func(step placement) error {
		return p.to.failAt("restore", step.dir, step.name, p.applyPlacement(ctx, step, parked))
	})
	if err != nil {
		return err
	}
	if err := runSteps(ctx, progress, p.removals, remove); err != nil {
		return err
	}
	return runSteps(ctx, progress, slices.Sorted(maps.Keys(p.repairs)), func(number uint64) error {
		return p.to.failAt("restore attributes of", number, "", p.applyRepair(number))
	})
}

// relock gives their flags back to the unlocked inodes that were neither repaired nor deleted.
func (p *revertPlan) relock() error {
	for live, flags := range p.locked {
		if err := p.live.setAccessFlags(live, flags); err != nil && !errors.Is(err, unix.ENOENT) {
			return p.live.failAt("lock", live.number, "", err)
		}
	}
	return nil
}

// rewrite restores the content of a file in place.
func (p *revertPlan) rewrite(ctx context.Context, number uint64) error {
	to, err := p.to.needInode(number)
	if err != nil {
		return err
	}
	live, err := p.live.needInode(p.partners[number].number)
	if err != nil {
		return err
	}
	file, err := p.live.openHandle(p.partners[number], unix.O_WRONLY)
	if err != nil {
		return err
	}
	err = restrictAccess(file, to)
	if err == nil {
		err = p.restoreData(ctx, file, live, to)
	}
	return errors.Join(err, file.Close())
}

// restrictAccess leaves a file to the owner that it has in the snapshot, until its attributes are restored.
// The old content must not appear under the present permissions, and half a program must not run.
func restrictAccess(file *os.File, to fullInode) error {
	if err := file.Chown(int(to.uid), int(to.gid)); err != nil {
		return err
	}
	return file.Chmod(os.FileMode(to.mode & 0o600))
}

// applyPlacement moves the occupant of a name aside, records its temporary name in parked, and gives the
// name to the right inode. The occupant may still be needed elsewhere, so it is removed later.
func (p *revertPlan) applyPlacement(ctx context.Context, step placement, parked map[liveName]string) error {
	at := liveName{p.partners[step.dir], step.name}
	dir, err := p.live.openHandle(at.dir, unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if err := vacate(dir, at, step.occupant, parked); err != nil {
		return err
	}
	partner, exists := p.partners[step.number]
	switch {
	case step.number == subvolumeEntry:
		return makePlainDir(dir, step.name)
	case step.from != nil:
		return p.moveDir(*step.from, dir, step.name, parked)
	case !exists:
		return p.create(ctx, dir, step.name, step.number)
	}
	file, err := p.live.openHandle(partner, unix.O_PATH)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	return unix.Linkat(int(file.Fd()), "", int(dir.Fd()), step.name, unix.AT_EMPTY_PATH)
}

// gone is the temporary name of an entry that no longer exists.
const gone = ""

// vacate frees the name at in dir, if occupant still has it.
func vacate(dir *os.File, at liveName, occupant uint64, parked map[liveName]string) error {
	if _, hasLeft := parked[at]; hasLeft || occupant == 0 {
		return nil
	}
	if occupant == subvolumeEntry { // a stub cannot be renamed
		parked[at] = gone
		return removePlainDir(dir, at.name)
	}
	parked[at] = DirName + "-revert-" + rand.Text()
	return unix.Renameat2(int(dir.Fd()), at.name, int(dir.Fd()), parked[at], unix.RENAME_NOREPLACE)
}

// currentName returns the name that an entry has now.
func currentName(at liveName, parked map[liveName]string) string {
	if name, isParked := parked[at]; isParked {
		return name
	}
	return at.name
}

func (p *revertPlan) moveDir(from liveName, dir *os.File, name string, parked map[liveName]string) error {
	source, err := p.live.openHandle(from.dir, unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer source.Close() //nolint:errcheck // opened for reading
	old := currentName(from, parked)
	parked[from] = gone
	return unix.Renameat2(int(source.Fd()), old, int(dir.Fd()), name, unix.RENAME_NOREPLACE)
}

// create makes a partner for an inode of the snapshot. Only root can use it until it is repaired.
func (p *revertPlan) create(ctx context.Context, dir *os.File, name string, number uint64) error {
	to, err := p.to.needInode(number)
	if err != nil {
		return err
	}
	file, err := p.createInode(dir, name, to)
	if err != nil {
		return err
	}
	live, err := p.inodeOfNew(file, to)
	if err == nil && to.isRegular() {
		err = p.restoreData(ctx, file, live, to)
	}
	p.partners[number] = live.handle()
	return errors.Join(err, file.Close())
}

// createInode creates and opens an inode of the same type as to. A regular file is open for writing.
func (p *revertPlan) createInode(dir *os.File, name string, to fullInode) (*os.File, error) {
	var err error
	switch to.format() {
	case unix.S_IFREG:
		return OpenBeneath(dir, name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL)
	case unix.S_IFDIR:
		err = unix.Mkdirat(int(dir.Fd()), name, 0o700)
	case unix.S_IFLNK:
		var target string
		target, err = p.to.linkTarget(to.number)
		if err == nil {
			err = unix.Symlinkat(target, int(dir.Fd()), name)
		}
	default:
		err = unix.Mknodat(int(dir.Fd()), name, to.format(), int(to.device))
	}
	if err != nil {
		return nil, err
	}
	return OpenBeneath(dir, name, unix.O_PATH|unix.O_NOFOLLOW)
}

// inodeOfNew reads an inode that was just created, and verifies that nobody swapped it for another.
func (p *revertPlan) inodeOfNew(file *os.File, to fullInode) (fullInode, error) {
	var st unix.Stat_t
	if err := unix.Fstat(int(file.Fd()), &st); err != nil {
		return fullInode{}, err
	}
	if st.Mode&unix.S_IFMT != to.format() || int(st.Uid) != os.Geteuid() || st.Ino <= rootInode {
		return fullInode{}, errConcurrentChange
	}
	return p.live.needInode(st.Ino)
}

func (p *revertPlan) applyRemoval(step removal, parked map[liveName]string) error {
	name := currentName(step.liveName, parked)
	if name == gone {
		return nil
	}
	dir, err := p.live.openHandle(step.dir, unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	parked[step.liveName] = gone
	if step.isDir {
		return removePlainDir(dir, name)
	}
	return unix.Unlinkat(int(dir.Fd()), name, 0)
}

// removePlainDir removes an empty directory or a stub. Unlike rmdir(2), it refuses an empty subvolume.
func removePlainDir(dir *os.File, name string) error {
	var st unix.Stat_t
	if err := unix.Fstatat(int(dir.Fd()), name, &st, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return err
	}
	if st.Ino == rootInode {
		return errConcurrentChange
	}
	return unix.Unlinkat(int(dir.Fd()), name, unix.AT_REMOVEDIR)
}

// makePlainDir creates a directory with the mode of a stub, regardless of the umask.
func makePlainDir(dir *os.File, name string) error {
	if err := unix.Mkdirat(int(dir.Fd()), name, 0o755); err != nil {
		return err
	}
	made, err := OpenBeneath(dir, name, unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	return errors.Join(made.Chmod(0o755), made.Close())
}

// applyRepair restores the attributes and flags of an inode. It must follow all other steps, because they
// change times, and because an immutable inode refuses them.
func (p *revertPlan) applyRepair(number uint64) error {
	partner, flags := p.partners[number], p.repairs[number]
	to, err := p.to.needInode(number)
	if err != nil {
		return err
	}
	// The item may lag behind, but only in changes that this plan made.
	live, err := p.live.needInode(partner.number)
	if err != nil {
		return err
	}
	// restoreData has settled flagNoCOW for a file.
	if to.isDir() && (live.flags^flags)&dataFlags != 0 {
		dir, err := p.live.openHandle(partner, unix.O_RDONLY|unix.O_DIRECTORY)
		if err != nil {
			return err
		}
		if err := errors.Join(setDataFlags(dir, flags), dir.Close()); err != nil {
			return err
		}
	}
	if err := p.restoreAttributes(partner, to); err != nil {
		return err
	}
	hasFlags := (live.flags|flags)&accessFlags != 0
	if hasFlags && (to.isDir() || to.isRegular()) {
		if err := p.live.setAccessFlags(partner, flags); err != nil {
			return fmt.Errorf("set flags: %w", err)
		}
	}
	delete(p.locked, partner)
	return nil
}
