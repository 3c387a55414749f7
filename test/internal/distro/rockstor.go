package distro

import (
	"path"
	"slices"
	"strings"
)

// Tank is where Rockstor mounts the pool tank.
const Tank = "/mnt2/tank"

// MountShare mounts a share of tank as Rockstor does.
func (s *System) MountShare(name string) {
	s.tb.Helper()
	s.Bind(s.Path(path.Join(Tank, name)), path.Join("/mnt2", name))
}

// AddVisibleSnapshot takes a writable snapshot of a mounted share, and mounts it inside the share as Rockstor does.
func (s *System) AddVisibleSnapshot(share, name string) {
	s.tb.Helper()
	stored := s.Path(path.Join(Tank, ".snapshots", share, name))
	s.mkdir(path.Dir(stored))
	s.run("btrfs", "subvolume", "snapshot", s.Path(path.Join(Tank, share)), stored)
	s.Bind(stored, path.Join("/mnt2", share, "."+name))
}

// DeleteVisibleSnapshot undoes AddVisibleSnapshot.
func (s *System) DeleteVisibleSnapshot(share, name string) {
	s.tb.Helper()
	s.run("umount", s.Path(path.Join("/mnt2", share, "."+name)))
	s.run("btrfs", "subvolume", "delete", s.Path(path.Join(Tank, ".snapshots", share, name)))
}

// Listing is what Rockstor shows of a data pool. All paths are relative to the pool, and sorted.
type Listing struct {
	Shares    []string
	Snapshots []string // of any share
}

// subvolume is a line of "btrfs subvolume list".
type subvolume struct {
	id, container string
	uuid, origin  string // origin is "-" unless it is a btrfs snapshot
	path          string
	readOnly      bool
}

func (v subvolume) isSnapshot() bool { return v.origin != "-" }

// isClone reports whether Rockstor takes a btrfs snapshot for a share.
func (v subvolume) isClone() bool {
	return v.isSnapshot() && !v.readOnly && !strings.Contains(v.path, "/")
}

// ListAsRockstor applies Rockstor's rules to the pool that the test has mounted at a path.
//
// A share is a plain subvolume or a clone that is inside no other subvolume. Any other btrfs snapshot belongs to a
// share if it is directly inside it, or was taken of it or of one of its snapshots.
func (s *System) ListAsRockstor(pool string) Listing {
	s.tb.Helper()
	const topLevel = "5"
	var listing Listing
	all := s.subvolumes(pool)
	for _, share := range all {
		if share.container != topLevel || (share.isSnapshot() && !share.isClone()) {
			continue
		}
		listing.Shares = append(listing.Shares, share.path)
		family := []string{share.uuid}
		for _, v := range all {
			belongs := v.container == share.id || slices.Contains(family, v.origin)
			if v.isSnapshot() && !v.isClone() && belongs {
				family = append(family, v.uuid)
				listing.Snapshots = append(listing.Snapshots, v.path)
			}
		}
	}
	slices.Sort(listing.Shares)
	slices.Sort(listing.Snapshots)
	return listing
}

// subvolumes lists a pool in the order of creation.
func (s *System) subvolumes(pool string) []subvolume {
	readOnly := map[string]bool{}
	for line := range strings.Lines(s.run("btrfs", "subvolume", "list", "-r", pool)) {
		readOnly[field(line, "ID")] = true
	}
	var all []subvolume
	for line := range strings.Lines(s.run("btrfs", "subvolume", "list", "-p", "-q", "-u", pool)) {
		all = append(all, subvolume{
			id: field(line, "ID"), container: field(line, "parent"), uuid: field(line, "uuid"), origin: field(line, "parent_uuid"),
			path: field(line, "path"), readOnly: readOnly[field(line, "ID")],
		})
	}
	return all
}

func field(line, name string) string {
	words := strings.Fields(line)
	return words[slices.Index(words, name)+1]
}
