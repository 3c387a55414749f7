package btrfstest

import (
	"context"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/internal/ignore"
	"btrmesh/internal/machine/openfiles"
	"btrmesh/internal/recyclebin"
	"btrmesh/internal/scramble"
)

// revertPlan lists the files that a revert changes.
type revertPlan struct {
	inplace.Reversion
	live    *volume
	have    files // that the plan starts from
	want    files
	names   []string // removals first
	crashes int
}

// PlanRevert mirrors [inplace.Pool.PlanRevert].
func (f *Fake) PlanRevert(ctx context.Context, r inplace.RevertRequest) (inplace.Reversion, error) {
	plan, err := call(ctx, f, OpPlanRevert, func() (revertPlan, error) { return f.planRevert(r, btrfs.UUID{}) })
	return plan.Reversion, fail("plan revert of", r.Share.Name, err)
}

// planRevert compares the two subvolumes, or uses the snapshot saved in place of the share. The caller must hold f.mu.
func (f *Fake) planRevert(r inplace.RevertRequest, saved btrfs.UUID) (revertPlan, error) {
	live, err := f.share("open share", r.Share)
	if err != nil {
		return revertPlan{}, err
	}
	to, err := f.readOnly(r.To)
	if err != nil {
		return revertPlan{}, err
	}
	want := to.files.wantedBy(r)
	if r.From != "" && len(to.files.inFolder(r.From)) == 0 {
		return revertPlan{}, inplace.ErrNoFolder
	}
	for _, kept := range r.Keep {
		if !fs.ValidPath(kept) || kept == "." {
			return revertPlan{}, fail("keep", kept, fs.ErrInvalid)
		}
	}
	for _, nested := range append(f.nestedIn(f.nameOf(live)), r.Keep...) {
		if (r.Folder == "" || within(nested, r.Folder)) && want.occupies(nested) {
			_, isFile := want[nested]
			isFolder := !isFile && len(want.inFolder(nested)) > 0 && !slices.Contains(r.Keep, nested)
			return revertPlan{}, &inplace.NestedConflictError{Path: nested, IsFolder: isFolder}
		}
	}
	plan := revertPlan{live: live, have: maps.Clone(live.files), want: want, crashes: f.crashes}
	if !saved.IsZero() {
		base, err := f.readOnly(saved)
		if err != nil {
			return revertPlan{}, err
		}
		plan.have = base.files
	}
	if r.Folder != "" {
		plan.have = plan.have.inFolder(r.Folder)
		plan.want = plan.want.inFolder(r.Folder)
		if _, isFile := plan.want[r.Folder]; (isFile || len(plan.want) == 0) && !r.MayRemoveFolder {
			return revertPlan{}, inplace.ErrNoFolder
		}
	}
	for _, name := range slices.Sorted(maps.Keys(plan.have)) {
		head := []byte(plan.have[name][:min(len(plan.have[name]), scramble.HeadSize)])
		stays := r.KeepsReadable && !recyclebin.Contains(name) && scramble.IsReadable(name, head)
		if _, wanted := plan.want[name]; !wanted && !stays && !isIgnored(path.Join(r.From, name), r.Ignored, live.files, to.files) {
			plan.Removed++
			plan.names = append(plan.names, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(plan.want)) {
		switch content, found := plan.have[name]; {
		case !found:
			plan.Restored++
		case content != plan.want[name]:
			plan.Replaced++
		default:
			continue
		}
		if r.Verify && plan.want[name] == Unreadable {
			return revertPlan{}, fail("read", name, unix.EIO)
		}
		plan.Bytes += int64(len(plan.want[name]))
		plan.names = append(plan.names, name)
	}
	plan.Directories = int64(len(without(plan.have.dirs(), plan.want.dirs())) + len(without(plan.want.dirs(), plan.have.dirs())))
	return plan, nil
}

// isIgnored reports whether a pattern matches a file, or a cache tag lies above it in either tree.
func isIgnored(name string, filter ignore.Filter, live, to files) bool {
	for dir := name; dir != "."; {
		dir = path.Dir(dir)
		_, isLive := live[path.Join(dir, ignore.CacheTag)]
		_, isStored := to[path.Join(dir, ignore.CacheTag)]
		if filter.HonoursTagIn(dir) && (isLive || isStored) {
			return true
		}
	}
	return filter.PatternFor(name) != ""
}

// nameOf returns the current name of a share. The caller must hold f.mu.
func (f *Fake) nameOf(share *volume) string {
	for name, v := range f.shares {
		if v == share {
			return name
		}
	}
	return ""
}

// occupies reports whether a file lies at dir, below it or on the way to it.
func (f files) occupies(dir string) bool {
	for name := range f {
		if within(name, dir) || within(dir, name) {
			return true
		}
	}
	return false
}

// Revert mirrors [inplace.Pool.Revert]. It changes one file at a time and calls r.Progress after each,
// so cancellation, a crash or a fault with Bytes leaves the share partly reverted.
func (f *Fake) Revert(ctx context.Context, r inplace.RevertRequest) (inplace.Reversion, error) {
	done, err := f.revert(ctx, r, f.faults.next(OpRevert))
	return done, fail("revert", r.Share.Name, err)
}

func (f *Fake) revert(ctx context.Context, r inplace.RevertRequest, fault Fault) (inplace.Reversion, error) {
	if err := fault.early(); err != nil {
		return inplace.Reversion{}, err
	}
	if ctx.Err() != nil {
		return inplace.Reversion{}, context.Cause(ctx)
	}
	f.mu.Lock()
	plan, err := f.planRevert(r, r.Saved)
	if err == nil && (plan.live.frozen || plan.live.readOnly) {
		err = unix.EROFS
	}
	f.mu.Unlock()
	if err != nil {
		return inplace.Reversion{}, err
	}
	var restored int64
	for i, name := range plan.names {
		if ctx.Err() != nil {
			return inplace.Reversion{}, context.Cause(ctx)
		}
		restored += int64(len(plan.want[name]))
		if fault.Bytes > 0 && restored > fault.Bytes {
			return inplace.Reversion{}, fault.Err
		}
		if err := f.revertUnlessNewer(r, plan, name); err != nil {
			return inplace.Reversion{}, err
		}
		if r.Progress != nil {
			r.Progress(int64(i+1), int64(len(plan.names)))
		}
	}
	time.Sleep(fault.Pause) //nolint:forbidigo // the delay is the fault
	if err := fault.late(); err != nil {
		return inplace.Reversion{}, err
	}
	return plan.Reversion, nil
}

// revertUnlessNewer saves a file that was rewritten since the plan, and leaves one that was added or deleted.
func (f *Fake) revertUnlessNewer(r inplace.RevertRequest, plan revertPlan, name string) error {
	f.mu.Lock()
	now, exists := plan.live.files[name]
	f.mu.Unlock()
	then, existed := plan.have[name]
	_, wanted := plan.want[name]
	switch {
	case now == then && exists == existed, r.SaveAgain == nil:
	case exists && existed && wanted:
		if _, err := r.SaveAgain(); err != nil {
			return err
		}
	default:
		if r.Left != nil {
			r.Left(name)
		}
		return nil
	}
	return f.revertFile(plan, name)
}

func (f *Fake) revertFile(plan revertPlan, name string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.crashes != plan.crashes {
		return ErrCrashed
	}
	if content, wanted := plan.want[name]; wanted {
		plan.live.files[name] = content
	} else {
		delete(plan.live.files, name)
	}
	f.transaction++
	plan.live.generation = f.transaction
	return nil
}

// CheckIdle mirrors [btrfs.Pool.CheckIdle]. A Fake has no open files, so inject a fault to simulate them.
func (f *Fake) CheckIdle(ctx context.Context, share btrfs.Share) error {
	if err := f.PreviewIdle(ctx, share, ""); err != nil {
		return err
	}
	return f.searchOpenFiles(ctx, share)
}

func (f *Fake) searchOpenFiles(ctx context.Context, share btrfs.Share) error {
	fault := f.faults.next(OpSearchOpenFiles)
	count := openfiles.Counter(ctx, share.Name)
	for range fault.Pause / time.Second {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(time.Second):
		}
		for range openfiles.ReportEvery {
			count()
		}
	}
	return fault.Err
}

// PreviewIdle mirrors [btrfs.Pool.PreviewIdle], with the faults of OpCheckIdle.
func (f *Fake) PreviewIdle(ctx context.Context, share btrfs.Share, _ string) error {
	_, err := call(ctx, f, OpCheckIdle, func() (*volume, error) { return f.share("open share", share) })
	return err
}

// CheckFolderIdle mirrors [inplace.Pool.CheckFolderIdle], with the faults of CheckIdle.
func (f *Fake) CheckFolderIdle(ctx context.Context, share btrfs.Share, _ string) error {
	return f.CheckIdle(ctx, share)
}

// inFolder returns the files at or below a path.
func (f files) inFolder(dir string) files {
	found := maps.Clone(f)
	maps.DeleteFunc(found, func(name, _ string) bool { return !within(name, dir) })
	return found
}

// wantedBy returns the files of a snapshot that a revert gives to the share, by their paths there.
func (f files) wantedBy(r inplace.RevertRequest) files {
	wanted := files{}
	for name, content := range f {
		rel, isInside := strings.CutPrefix(name, r.From+"/")
		if (isInside || r.From == "") && !r.Moved.Contains(path.Dir(rel)) {
			wanted[rel] = content
		}
	}
	return wanted
}
