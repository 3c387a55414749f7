package browse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"path/filepath"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/mesh/control"
)

// diskAppliance takes the place of the appliance's name in the locations of a Disk.
const diskAppliance = "disk"

// Disk is a pool that is read without a daemon or state. Nothing is written to it, so it may be
// mounted read-only.
type Disk struct {
	Pool     *btrfs.Pool
	Replicas []receive.Replica
}

// OpenDisk lists the replicas in the pool at dir, and reports unreadable ones with
// control.NoteSilence. It needs root. The caller must call Close.
func OpenDisk(ctx context.Context, dir string) (*Disk, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	pool, err := btrfs.OpenPool(dir)
	if err != nil {
		return nil, explainDisk(dir, err)
	}
	replicas, err := receive.NewTarget(pool, slog.New(slog.DiscardHandler)).Replicas(ctx)
	if len(replicas) == 0 {
		return nil, explainDisk(dir, errors.Join(err, pool.Close()))
	}
	if err != nil {
		reason := fmt.Sprintf("some replicas were not searched: %v", err)
		control.NoteSilence(ctx, control.Silence{Appliance: diskAppliance, Pool: dir, Reason: reason})
	}
	return &Disk{Pool: pool, Replicas: replicas}, nil
}

// explainDisk says why dir yields no replicas. err is nil if it has none.
func explainDisk(dir string, err error) error {
	switch foreign, isForeign := errors.AsType[*btrfs.ForeignError](err); {
	case isForeign:
		return fail.NotBtrfs(dir, foreign.Type, nil)
	case errors.Is(err, fs.ErrPermission):
		return fail.DiskNeedsRoot(dir)
	case err == nil, errors.Is(err, fs.ErrNotExist):
		return control.Errorf(control.CodeReplicaNotFound, "there are no replicas at %s.", dir).
			Fact("give the mount point of the pool, which contains %s", btrfs.DirName)
	}
	return err
}

// Close releases the disk.
func (d *Disk) Close() error { return d.Pool.Close() }

// Browser returns a browser for the replicas on d.
func (d *Disk) Browser(now time.Time) *Browser {
	b := &Browser{Pools: []string{d.Pool.Path()}, Root: true, Now: now}
	for _, r := range d.Replicas {
		store := &Local{Open: d.Pool.OpenUUID}
		for _, s := range r.Snapshots {
			store.AddReceived(s, false)
		}
		share := Share{Name: r.Share + "@" + r.SourceName, Nickname: r.Share, Family: r.Source, Path: NestingPath(r)}
		if id, err := certs.ParseID(r.Source); err == nil {
			share.Addresses = []string{r.Share + "@" + id.Short()}
		}
		share.Addresses = append(share.Addresses, share.Name, path.Join(r.Path, "latest"))
		share.Locations = func(context.Context) []Location {
			return []Location{{Appliance: diskAppliance, Pool: d.Pool.Path(), Store: store}}
		}
		share.placeholders = store.placeholders
		b.Shares = append(b.Shares, share)
	}
	return b
}

// NestingPath returns the name that determines which other replicas r is nested in.
func NestingPath(r receive.Replica) string {
	return cmp.Or(r.Snapshots[len(r.Snapshots)-1].SetPath, r.Share)
}
