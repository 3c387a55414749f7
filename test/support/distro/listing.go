package distro

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

// Listing is what Rockstor shows of a data pool. All paths are relative to the pool, and sorted.
type Listing struct {
	Shares    []string
	Snapshots []string // of any share
}

// ListAsRockstor applies Rockstor's rules to the pool that the test has mounted at a path. It fails the test if
// Rockstor cannot read the pool.
func (s *System) ListAsRockstor(pool string) Listing {
	s.tb.Helper()
	all, err := s.readPool(pool)
	s.must(err)
	var listing Listing
	for _, share := range s.sharesAmong(all) {
		listing.Shares = append(listing.Shares, share.parsedPath())
		listing.Snapshots = append(listing.Snapshots, snapshotsOf(share, all)...)
	}
	slices.Sort(listing.Shares)
	slices.Sort(listing.Snapshots)
	return listing
}

// subvolume is a line of "btrfs subvolume list".
type subvolume struct {
	id, container string
	uuid, origin  string // origin is "-" unless it is a btrfs snapshot
	path          string
	readOnly      bool
}

// parsedPath returns the path that Rockstor takes from the line: its last word, without the first "@/".
func (v subvolume) parsedPath() string {
	words := strings.Fields("path " + v.path)
	return strings.Replace(words[len(words)-1], "@/", "", 1)
}

func (v subvolume) isSnapshot() bool { return v.origin != "-" }

// isClone reports whether Rockstor takes a btrfs snapshot for a share.
func (v subvolume) isClone() bool {
	return v.isSnapshot() && !v.readOnly && !strings.Contains(v.parsedPath(), "/")
}

// sharesAmong returns the plain subvolumes and clones that are not hidden by their container.
//
// Rockstor reads the list once, so it overlooks a plain container that is younger than its content. It also looks
// into a snapshot that has the ID of the system's root, in any pool.
func (s *System) sharesAmong(all []subvolume) []subvolume {
	rootID := s.subvolumeID(s.Path("/"))
	hides := map[string]bool{}
	for _, v := range all {
		hides[v.id] = v.isSnapshot() && v.id != rootID
	}
	var shares []subvolume
	for _, v := range all {
		if v.isSnapshot() && !v.isClone() {
			continue
		}
		if !hides[v.container] {
			shares = append(shares, v)
		}
		hides[v.id] = true
	}
	return shares
}

// snapshotsOf returns the paths of the btrfs snapshots that are directly inside a share, or were taken of it or of
// one of its snapshots. Clones do not count.
func snapshotsOf(share subvolume, all []subvolume) []string {
	var paths []string
	family := []string{share.uuid}
	for _, v := range all {
		belongs := v.container == share.id || slices.Contains(family, v.origin)
		if v.isSnapshot() && !v.isClone() && belongs {
			family = append(family, v.uuid)
			paths = append(paths, v.path)
		}
	}
	return paths
}

// findByEnding returns the first subvolume whose path ends in a name. Rockstor does not quote the name, so a dot
// matches any character.
func findByEnding(all []subvolume, name string) (subvolume, error) {
	ending, err := regexp.Compile(name + "$")
	if err != nil {
		return subvolume{}, fmt.Errorf("look for %q: %w", name, err)
	}
	for _, v := range all {
		if ending.MatchString("path " + v.path) {
			return v, nil
		}
	}
	return subvolume{}, fmt.Errorf("no path ends in %q", name)
}

// readPool is like subvolumes, but asks for the flag of a misread snapshot at the parsed path, as Rockstor does.
func (s *System) readPool(dir string) ([]subvolume, error) {
	all := s.subvolumes(dir)
	for i, v := range all {
		if !v.isSnapshot() || v.parsedPath() == v.path {
			continue
		}
		flag, err := exec.CommandContext(s.tb.Context(), "btrfs", "property", "get", dir+"/"+v.parsedPath(), "ro").Output()
		if err != nil {
			return nil, fmt.Errorf("look for %q at %q: %w", v.path, v.parsedPath(), err)
		}
		all[i].readOnly = strings.Contains(string(flag), "true")
	}
	return all, nil
}

// subvolumes lists a pool in the order of creation.
func (s *System) subvolumes(dir string) []subvolume {
	readOnly := map[string]bool{}
	for line := range strings.Lines(s.run("btrfs", "subvolume", "list", "-r", dir)) {
		readOnly[field(line, "ID")] = true
	}
	var all []subvolume
	for line := range strings.Lines(s.run("btrfs", "subvolume", "list", "-p", "-q", "-u", dir)) {
		_, path, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " path ")
		all = append(all, subvolume{
			id: field(line, "ID"), container: field(line, "parent"), uuid: field(line, "uuid"), origin: field(line, "parent_uuid"),
			path: path, readOnly: readOnly[field(line, "ID")],
		})
	}
	return all
}

func (s *System) subvolumeID(dir string) string {
	return strings.TrimSpace(s.run("btrfs", "inspect-internal", "rootid", dir))
}

func field(line, name string) string {
	words := strings.Fields(line)
	return words[slices.Index(words, name)+1]
}
