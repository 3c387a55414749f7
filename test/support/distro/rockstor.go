package distro

import (
	"fmt"
	"maps"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
)

// The methods in this file are Rockstor's actions. They return an error where Rockstor refuses or fails.
// They do not use the product's rules for Rockstor, because they exist to test those.

// A share is Rockstor's record of a subvolume. Its name is unique across all pools.
type share struct {
	pool string
	id   string // of the subvolume
}

var validShareName = regexp.MustCompile(`^[\w.-]{1,254}$`)

// Shares returns the sorted names of the shares that Rockstor has recorded.
func (s *System) Shares() []string { return slices.Sorted(maps.Keys(s.shares)) }

// Refresh imports the shares of all pools, as an open page of Rockstor does every 20 seconds. It mounts only the shares
// that are new to it, and forgets the missing ones without unmounting them. After an error, the records are unchanged.
func (s *System) Refresh() error {
	s.tb.Helper()
	found := map[string]share{}
	for _, pool := range s.pools {
		all, err := s.readPool(s.Mnt2(pool))
		if err != nil {
			return fmt.Errorf("import pool %s: %w", pool, err)
		}
		for _, v := range s.sharesAmong(all) {
			name := v.parsedPath()
			if other, isTaken := found[name]; isTaken && other.pool != pool {
				return fmt.Errorf("pools %s and %s both have a share %s", other.pool, pool, name)
			}
			found[name] = share{pool: pool, id: v.id}
			if _, isKnown := s.shares[name]; !isKnown {
				s.mountShare(name, found[name])
			}
		}
	}
	s.shares = found
	return nil
}

// Restart unmounts everything but the pools, and runs Rockstor's start-up. An error in the import ends that before it
// mounts the recorded shares. Visible snapshots do not return, and the caller restarts the daemon.
func (s *System) Restart() error {
	s.tb.Helper()
	s.unmountIf(func(m mount) bool { return !slices.Contains(s.pools, m.name) })
	if err := s.Refresh(); err != nil {
		return err
	}
	for _, name := range s.Shares() {
		s.mountShare(name, s.shares[name])
	}
	return nil
}

// CreateShare creates a subvolume unless it exists, and mounts the first one in the pool whose path ends in its name.
func (s *System) CreateShare(pool, name string) error {
	s.tb.Helper()
	if !validShareName.MatchString(name) {
		return fmt.Errorf("a share cannot be called %q", name)
	}
	if _, isTaken := s.shares[name]; isTaken || slices.Contains(s.pools, name) {
		return fmt.Errorf("a share or pool is called %s already", name)
	}
	if !s.hasSubvolume(pool, name) {
		s.run("btrfs", "subvolume", "create", filepath.Join(s.Mnt2(pool), name))
	}
	first, err := findByEnding(s.subvolumes(s.Mnt2(pool)), name)
	if err != nil {
		return err
	}
	s.shares[name] = share{pool: pool, id: first.id}
	s.mountShare(name, s.shares[name])
	return nil
}

// Snapshots returns the paths in the pool that a refreshed page lists as snapshots of a share, the oldest first.
// Rockstor calls each by its last element.
func (s *System) Snapshots(share string) []string {
	s.tb.Helper()
	all := s.subvolumes(s.Mnt2(s.poolOf(share)))
	for _, v := range slices.Backward(all) {
		if v.parsedPath() == share {
			return snapshotsOf(v, all)
		}
	}
	return nil
}

// DeleteSnapshot deletes Rockstor's own snapshot of that name, or else the first snapshot in the pool whose path ends
// in the name. It returns the path of the snapshot, which may belong to another share.
func (s *System) DeleteSnapshot(share, name string) (string, error) {
	s.tb.Helper()
	pool := s.poolOf(share)
	if own := path.Join(".snapshots", share, name); s.hasSubvolume(pool, own) {
		return own, s.deleteSubvolume(pool, own)
	}
	snapshots := slices.DeleteFunc(s.subvolumes(s.Mnt2(pool)), func(v subvolume) bool { return !v.isSnapshot() })
	first, err := findByEnding(snapshots, name)
	if err != nil {
		return "", err
	}
	return first.path, s.deleteSubvolume(pool, first.path)
}

// DeleteShare unmounts and deletes a share. Its snapshots must go first.
func (s *System) DeleteShare(name string) error {
	s.tb.Helper()
	if left := s.Snapshots(name); len(left) > 0 {
		return fmt.Errorf("share %s still has the snapshots %q", name, left)
	}
	s.UnmountShare(name)
	if err := s.deleteSubvolume(s.poolOf(name), name); err != nil {
		return err
	}
	delete(s.shares, name)
	return nil
}

func (s *System) poolOf(share string) string {
	s.tb.Helper()
	record, isKnown := s.shares[share]
	if !isKnown {
		s.tb.Fatalf("Rockstor has no share %s, only %q", share, s.Shares())
	}
	return record.pool
}

func (s *System) hasSubvolume(pool, path string) bool {
	return slices.ContainsFunc(s.subvolumes(s.Mnt2(pool)), func(v subvolume) bool { return v.path == path })
}

func (s *System) deleteSubvolume(pool, path string) error {
	out, err := exec.CommandContext(s.tb.Context(), "btrfs", "subvolume", "delete", filepath.Join(s.Mnt2(pool), path)).CombinedOutput()
	if err != nil {
		return fmt.Errorf("delete %s: %w: %s", path, err, out)
	}
	return nil
}
