package btrfs

import (
	"errors"
	"io"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/internal/machine/rockstor"
)

// markRockstorReplicas sets Share.RockstorReplica. The name alone does not decide, because Rockstor cannot rename a
// share that the owner keeps after the replication has ended.
func (p *Pool) markRockstorReplicas(f forest, shares []Share) error {
	find := memoizeDirPath(fstree.FindDir(p.dir))
	for i, s := range shares {
		name := path.Base(s.Name)
		if !rockstor.IsReplicaName(name) {
			continue
		}
		hasSnapshot, err := f.hasReplicationSnapshot(name, find)
		if err != nil {
			return err
		}
		shares[i].RockstorReplica = hasSnapshot || p.isEmptyOrGone(s) // the share precedes its first snapshot
	}
	return nil
}

// hasReplicationSnapshot reports whether Rockstor's replication has a snapshot for a share, complete or not.
func (f forest) hasReplicationSnapshot(share string, find fstree.DirPath) (bool, error) {
	for _, t := range f {
		if !rockstor.IsReplicationSnapshot(t.name) {
			continue
		}
		dir, err := find(fstree.InodeID{Tree: t.ParentID, Number: t.dir})
		if err != nil && !errors.Is(err, unix.ENOENT) {
			return false, err
		}
		if path.Base(dir) == share {
			return true, nil
		}
	}
	return false, nil
}

// isEmptyOrGone reports whether s is known to have no files. It updates no access time.
func (p *Pool) isEmptyOrGone(s Share) bool {
	root, err := p.OpenKnown(s.ID, s.UUID)
	if err != nil {
		return errors.Is(err, ErrNotSubvolume)
	}
	defer root.Close() //nolint:errcheck // opened for reading
	dir, err := sys.OpenBeneath(root, ".", unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOATIME, 0)
	if err != nil {
		return false
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	_, err = dir.Readdirnames(1)
	return errors.Is(err, io.EOF)
}

// isForgottenIfReadOnly reports whether Rockstor takes s for a share only while it is writable.
func (p *Pool) isForgottenIfReadOnly(s Share) bool {
	return p.rockstorNames && !s.MadeFrom.IsZero() && !strings.Contains(strings.TrimPrefix(s.Name, "@/"), "/")
}
