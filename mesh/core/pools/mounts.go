package pools

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/stall"
)

// listMounts returns the mounts at the paths in want, or all btrfs mounts if want is empty.
func (p *Set) listMounts(want []Place) ([]btrfs.Mount, error) {
	if len(want) == 0 {
		return btrfs.InspectMounts(p.mountAt)
	}
	var mounts []btrfs.Mount
	for _, at := range want {
		mounts = append(mounts, p.mountAt(at.Path))
	}
	return mounts, nil
}

// mountAt is like btrfs.MountAt, but takes a mount that hangs to be unchanged. KeepWatched looks again when it answers.
func (p *Set) mountAt(path string) btrfs.Mount {
	if m, isDone := stall.Try(p.Mounts.At(path), func() btrfs.Mount { return btrfs.MountAt(path) }); isDone {
		return m
	}
	for _, v := range p.Last() {
		if v.There.Path == path {
			return v.There
		}
	}
	return btrfs.Mount{Path: path, Err: fmt.Errorf("%s: %w", path, stall.ErrSilent)}
}

// markSilent marks the usable pools whose file systems hang.
func (p *Set) markSilent(views []View) {
	for i, v := range views {
		if v.Usable(false) && p.Mounts.At(v.Path).State() == stall.Silent {
			views[i] = v.stalled(stall.ErrSilent)
		}
	}
}

// stalled returns v marked as unusable because of stall.ErrLate or stall.ErrSilent.
func (v View) stalled(why error) View {
	v = v.Failed(why.Error(), hint.Shell("sudo dmesg | tail"), hint.Shell("sudo fsfreeze --unfreeze %s", v.Path).Intro("if it is frozen"))
	v.Stall = why
	return v
}

// IsSilent reports whether the pool's file system hangs.
func (v View) IsSilent() bool { return errors.Is(v.Stall, stall.ErrSilent) }

// KeepWatched calls Scan whenever a file system is mounted, is unmounted, hangs or answers again, until ctx is done.
func (p *Set) KeepWatched(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var following sync.WaitGroup
	defer following.Wait()
	defer cancel()
	following.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-p.Mounts.Changed():
				p.Scan(ctx)
			}
		}
	})
	return p.Watch(ctx, func() { p.Scan(ctx) })
}
