package warning

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/shell"
	"btrmesh/internal/stall"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/advice"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
)

// MissingPoolHints returns the hints for a pool whose disk is not mounted, starting from those in v. instead is the disk
// that can take its place, and may be zero.
func (svc *Service) MissingPoolHints(v, instead pools.View) hint.List {
	u, err := state.Read(svc.Store, inventory.ReadUsage)
	if err != nil {
		svc.Log.Error("tasks and grants not read", "err", err)
	}
	names := u.SharesIn(v.Name)
	missing := advice.MissingPool{Name: v.Name, HasShares: len(names) > 0, IsByLabel: len(svc.Pools.Want) == 0}
	if instead.Path == "" {
		return advice.ForMissingPool(missing, v.Hints)
	}
	missing.NewDisk = shell.Command("the disk at %s", instead.Path)
	if instead.Name != v.Name {
		missing.NewDisk += shell.Command(" (for now called %s)", instead.Name)
	}
	if missing.HasShares {
		missing.HasCopies, _ = stall.Try(svc.Pools.Mounts.At(instead.Path), func() bool { return svc.hasAnyShare(instead.Place, names) })
	}
	return advice.ForMissingPool(missing, v.Hints)
}

// hasNewDisk reports whether a disk is mounted that can take the place of a missing pool.
func (svc *Service) hasNewDisk(v pools.View) bool {
	if v.State != control.PoolAbsent {
		return false
	}
	_, found := svc.Pools.Instead(v)
	return found
}

// hasAnyShare reports whether a disk has files under one of the names. It writes nothing.
func (svc *Service) hasAnyShare(at pools.Place, names []string) bool {
	disk, err := svc.Pools.Open(at)
	if err != nil {
		svc.Log.Warn("new disk not opened", "path", at.Path, "err", err)
		return false
	}
	defer disk.Close()          //nolint:errcheck // opened for reading
	ctx := context.Background() //nolint:forbidigo // pools.Set.Decide has no context; the caller abandons a disk that hangs
	return slices.ContainsFunc(names, func(name string) bool {
		found, err := hasFilesAt(ctx, disk, name)
		if err != nil {
			svc.Log.Warn("new disk not read", "path", at.Path, "err", err)
		}
		return found
	})
}

func hasFilesAt(ctx context.Context, disk *pools.Pool, name string) (bool, error) {
	share, err := disk.Share(ctx, name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return false, nil
	case errors.Is(err, btrfs.ErrNotSubvolume):
		return shares.IsFolderWithFiles(ctx, disk, name)
	case err != nil:
		return false, err
	}
	return shares.HasFiles(ctx, disk, share)
}

// offerRemovals adds the last resort to the warning about each member that has been offline for longer than a restart takes.
func (svc *Service) offerRemovals(list []control.Condition, appliances []control.Appliance, now time.Time) {
	for _, a := range appliances {
		id, err := certs.ParseID(a.ID)
		i := slices.IndexFunc(list, func(c control.Condition) bool { return c.Code == warncode.ApplianceOffline && c.Subject == a.Name })
		if err == nil && i >= 0 && now.Sub(a.LastSeenAt) >= minReinstallTime {
			list[i].Hints = list[i].Hints.Append(svc.View.Adviser.ForOffline(id))
		}
	}
}

// forAwayPlace returns the step that gives up the place of a task that allows it to be away.
func (svc *Service) forAwayPlace(inv *inventory.Inventory, t inventory.Task) hint.List {
	if inv.IsAsleep(t) {
		return hint.List{svc.View.Adviser.ForOffline(t.Target)}
	}
	return svc.View.Adviser.ForAbsentTarget(inv, t)
}
