package btrfs

import (
	"context"
	"errors"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// UnrecordedUntil returns the last transaction in which a share may have been snapshotted under another .btrmesh on this
// file system. That happens when Timeshift or snapper exchanges the subvolume around .btrmesh, but not the share.
// recorded is the transaction of the last snapshot that the pool knows. It is the result if there is no sign of a later one.
func (p *Pool) UnrecordedUntil(ctx context.Context, share UUID, recorded uint64) (_ uint64, err error) {
	defer sys.WrapError("find unrecorded snapshots of", share.String(), &err)
	last, err := p.lastSnapshotAnywhere(ctx, share, recorded)
	if err != nil || last > recorded {
		return last, err
	}
	home, err := p.homeInfo()
	if err != nil {
		return 0, err
	}
	if isLaterCopy := !home.parentUUID.IsZero() && home.otransid > recorded; !isLaterCopy {
		return recorded, nil
	}
	live, err := p.Subvolume(share) // the original may have been deleted with its snapshots
	if err != nil {
		return 0, err
	}
	return max(recorded, live.CTransID), nil
}

// lastSnapshotAnywhere returns the transaction of the last source snapshot of a share in any .btrmesh, or last if that is later.
func (p *Pool) lastSnapshotAnywhere(ctx context.Context, share UUID, last uint64) (uint64, error) {
	known, err := p.currentParentage(ctx)
	if err != nil {
		return 0, err
	}
	children, err := p.readChildren(ctx, known, share, forest{})
	if err != nil {
		return 0, err
	}
	for _, child := range children {
		if !child.linked || child.OTransID <= last {
			continue
		}
		dir, err := fstree.FindDir(p.dir)(fstree.InodeID{Tree: child.ParentID, Number: child.dir})
		if err != nil && !errors.Is(err, unix.ENOENT) { // it may just have been deleted
			return 0, err
		}
		if strings.HasSuffix(dir, path.Join(snapshotsPath, share.String())) {
			last = child.OTransID
		}
	}
	return last, nil
}
