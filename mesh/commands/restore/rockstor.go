package restore

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/btrfs/receive"
	"btrmesh/internal/machine/rockstor"
	"btrmesh/mesh/core/finding"
	"btrmesh/mesh/core/pools"
)

// Rockstor takes a btrfs snapshot for a share only while it is writable and at the top of its pool. A restored
// subvolume is usually a btrfs snapshot, because that keeps the next run incremental. So plans warn where Rockstor differs.

// SystemPrefix begins the names of the subvolumes on the system disk of Rockstor and openSUSE, such as @/home.
const SystemPrefix = "@/"

// IsAtTop reports whether Rockstor sees a subvolume at the top of its pool.
func IsAtTop(name string) bool { return !strings.Contains(strings.TrimPrefix(name, SystemPrefix), "/") }

// CreateNotices warns if Rockstor will mistake the subvolume that a restore creates under a name.
func (svc *Service) CreateNotices(name string) []finding.Notice {
	if !svc.Rockstor || IsAtTop(name) || svc.isUnparsable(name) {
		return nil
	}
	return []finding.Notice{{Finding: finding.RockstorSeesSnapshot{Name: name}}}
}

// isUnparsable reports whether a btrfs snapshot at a path would end Rockstor's start-up. Rockstor opens each snapshot by the
// path that it has parsed, but no other subvolume.
func (svc *Service) isUnparsable(name string) bool {
	return svc.Rockstor && !rockstor.CanParse(name)
}

// mustBePlain reports whether a new subvolume would do harm as a btrfs snapshot. Rockstor deletes a share only after the
// snapshots in it, and would take copy/raw for an older photos/raw.
func (svc *Service) mustBePlain(ctx context.Context, pool *pools.Pool, name string) (bool, error) {
	if svc.isUnparsable(name) {
		return true, nil
	}
	if !svc.Rockstor || IsAtTop(name) {
		return false, nil
	}
	older, err := pool.SnapshotBaseNames(ctx)
	return rockstor.MayMistake(path.Base(name), older), err
}

// AddSubvolume calls assembly.Add for a subvolume that will have the given name. If that mustBePlain, it fills a new
// subvolume with reflinks instead, and also returns the value for model.Restoration.ClonedFrom.
func (svc *Service) AddSubvolume(
	ctx context.Context, pool *pools.Pool, assembly receive.Assembly, from receive.Received, at, name string,
) (created, clonedFrom btrfs.UUID, err error) {
	isPlain, err := svc.mustBePlain(ctx, pool, name)
	if err != nil {
		return btrfs.UUID{}, btrfs.UUID{}, err
	}
	if !isPlain {
		created, err = assembly.Add(ctx, from, at)
		return created, btrfs.UUID{}, err
	}
	created, err = assembly.AddEmpty(at)
	if err != nil {
		return btrfs.UUID{}, btrfs.UUID{}, err
	}
	empty, err := pool.Subvolume(created)
	if err != nil {
		return btrfs.UUID{}, btrfs.UUID{}, fmt.Errorf("find the new subvolume %s: %w", name, err)
	}
	_, err = pool.Revert(ctx, inplace.RevertRequest{Share: btrfs.Share{Name: name, ID: empty.ID, UUID: created}, To: from.UUID})
	return created, from.UUID, err
}

var errUnreadablePath = errors.New("its new path would keep Rockstor from mounting its shares")

// RenamePart moves a nested subvolume, unless that could put a btrfs snapshot at a path that isUnparsable.
func (svc *Service) RenamePart(pool *pools.Pool, part btrfs.Share, to string) error {
	mayHaveSnapshot := !part.MadeFrom.IsZero() || len(part.Nested) > 0
	if mayHaveSnapshot && svc.isUnparsable(strings.TrimPrefix(to, SystemPrefix)) {
		return errUnreadablePath
	}
	return pool.RenameShare(part.Name, to)
}
