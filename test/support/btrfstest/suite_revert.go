package btrfstest

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"path/filepath"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
)

// changedShare returns a request to undo one rewrite, one deletion and two additions, and the files
// that the share must have afterwards.
func (b *fixture) changedShare() (inplace.RevertRequest, map[string]string) {
	b.Helper()
	share := b.share("photos")
	b.write("photos", "edited", "original")
	b.write("photos", "old/deleted", "precious")
	want, err := b.from.Files(filepath.Join(b.from.Path(), "photos"))
	b.noError("read share", err)
	snap := b.snapshot(share, suiteTask)
	b.write("photos", "edited", "ruined")
	b.noError("remove", b.from.RemoveFile("photos", "old/deleted"))
	b.write("photos", "new/a", "x")
	b.write("photos", "new/b", "y")
	return inplace.RevertRequest{Share: share, To: snap.UUID}, want
}

func (b *fixture) hasFiles(share string, want map[string]string) bool {
	b.Helper()
	have, err := b.from.Files(filepath.Join(b.from.Path(), share))
	b.noError("read share", err)
	return maps.Equal(have, want)
}

func revertFollowsPlan(b *fixture) {
	r, files := b.changedShare()
	plan, err := b.reverter().PlanRevert(b.Context(), r)
	b.noError("plan", err)
	want := inplace.Reversion{Restored: 1, Replaced: 1, Removed: 2, Directories: 2, Bytes: 16, NeedBytes: plan.NeedBytes}
	if plan != want {
		b.Errorf("the plan is %+v, want %+v", plan, want)
	}
	var left int64 = -1
	r.Progress = func(done, total int64) { left = total - done }
	done, err := b.reverter().Revert(b.Context(), r)
	b.noError("revert", err)
	if done != plan || left != 0 || !b.hasFiles("photos", files) {
		b.Errorf("Revert() = %+v with %d steps left, want %+v and the old files", done, left, plan)
	}
	again, err := b.reverter().Revert(b.Context(), r)
	b.noError("revert again", err)
	if again != (inplace.Reversion{}) {
		b.Errorf("the second revert changed %+v", again)
	}
}

func revertResumes(b *fixture) {
	r, files := b.changedShare()
	ctx, cancel := context.WithCancel(b.Context())
	defer cancel()
	r.Progress = func(int64, int64) { cancel() }
	_, err := b.reverter().Revert(ctx, r)
	b.wantError("cancelled revert", err, context.Canceled)
	if b.hasFiles("photos", files) {
		b.Error("the cancelled revert went on to the end")
	}
	_, err = b.reverter().Revert(b.Context(), r)
	b.noError("resume", err)
	if !b.hasFiles("photos", files) {
		b.Error("the share differs from the snapshot")
	}
}

func revertSparesNested(b *fixture) {
	r, _ := b.changedShare()
	b.noError("create nested share", b.from.CreateShare("photos/new/vm"))
	b.write("photos/new/vm", "disk", "data")
	_, err := b.reverter().Revert(b.Context(), r)
	b.noError("revert", err)
	if !b.hasFiles("photos/new/vm", map[string]string{"disk": "data"}) {
		b.Error("the nested share was changed")
	}

	b.noError("remove", b.from.RemoveFile("photos", "old/deleted"))
	b.noError("create nested share", b.from.CreateShare("photos/old"))
	_, err = b.reverter().PlanRevert(b.Context(), r)
	if conflict, ok := errors.AsType[*inplace.NestedConflictError](err); !ok || conflict.Path != "old" {
		b.Errorf("PlanRevert() = %v, want a conflict at old", err)
	}
}

func revertErrors(b *fixture) {
	r, _ := b.changedShare()
	_, err := b.reverter().Revert(b.Context(), inplace.RevertRequest{Share: r.Share, To: b.share("other").UUID})
	b.wantError("revert to a writable subvolume", err, btrfs.ErrNotReadOnly)
	_, err = b.reverter().Revert(b.Context(), inplace.RevertRequest{Share: r.Share, To: btrfs.UUID{1}})
	b.wantError("revert to a missing subvolume", err, btrfs.ErrNotSubvolume)
	_, err = b.reverter().Revert(b.Context(), inplace.RevertRequest{Share: r.Share, To: r.To, Keep: []string{"../x"}})
	b.wantError("keep a path outside the share", err, fs.ErrInvalid)
	b.noError("freeze", b.reverter().Freeze(b.Context(), r.Share))
	_, err = b.reverter().PlanRevert(b.Context(), r)
	b.noError("plan for a frozen share", err)
	_, err = b.reverter().Revert(b.Context(), r)
	b.wantError("revert a frozen share", err, unix.EROFS)
}

// Reverter is an optional extension of Volumes. Suite skips its cases for an implementation that lacks it.
type Reverter interface {
	PlanRevert(ctx context.Context, r inplace.RevertRequest) (inplace.Reversion, error)
	Revert(ctx context.Context, r inplace.RevertRequest) (inplace.Reversion, error)
	Freeze(ctx context.Context, share btrfs.Share) error
}

var (
	_ Reverter = (*Fake)(nil)
	_ Reverter = (*inplace.Pool)(nil)
)

func (b *fixture) reverter() Reverter {
	reverter, ok := b.from.(Reverter)
	if !ok {
		b.Skip("the implementation cannot revert shares")
	}
	return reverter
}
