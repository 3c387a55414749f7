package meshtest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/core/control"
)

// EditEachMinute writes the versions first to last of a file, one per minute.
func (m *Member) EditEachMinute(first, last int) {
	for i := first; i <= last; i++ {
		m.Write("photos", map[string]string{"diary": fmt.Sprint(i)})
		time.Sleep(time.Minute)
	}
}

// WantVersions checks the file that EditEachMinute wrote in each snapshot of the replica, in commit order.
func (m *Member) WantVersions(source *Member, want string) {
	m.T.Helper()
	var got []string
	for _, snap := range m.Committed(source, "photos") {
		files, err := m.Fake.FilesOf(snap.UUID)
		m.Check(err)
		got = append(got, cmp.Or(files["diary"], "-"))
	}
	if strings.Join(got, " ") != want {
		m.T.Errorf("the replica has the versions %v, want %s", got, want)
	}
}

// WantFile checks the content of a file in a share or below a snapshot's path.
func (m *Member) WantFile(at, name, want string) {
	m.T.Helper()
	files, err := m.Fake.Files(at)
	if err != nil || files[name] != want {
		m.T.Errorf("%s: %s/%s contains %.40q, %v; want %.40q", m.Name, at, name, files[name], err, want)
	}
}

// NewestPath returns the path of the newest snapshot of a replica.
func (m *Member) NewestPath(replica string) string {
	m.T.Helper()
	newest, err := m.LocateSnapshot(m.Ctx(), control.LocateSnapshot{Replica: replica})
	m.Check(err)
	return newest.Path
}

// ReplaceDisk gives m an empty disk and adopts it as the pool.
func (m *Member) ReplaceDisk() {
	m.T.Helper()
	m.SwapDisk()
	_, err := m.AdoptPool(m.Ctx(), control.AdoptPool{Pool: "tank"})
	m.Check(err)
}

// SwapDisk is like ReplaceDisk, but does not adopt the new disk.
func (m *Member) SwapDisk() {
	m.Halt()
	m.Fake = m.Cluster.NewFake("tank")
	m.Volume = m.Cluster.NewVolume(m.Fake)
	m.Volume.MarkUnused()
	m.Start()
	time.Sleep(20 * time.Second)
}

func SmallShare(a *Member) { a.NewShare("photos", map[string]string{"one": "1", "two": "2"}) }

func (m *Member) Move(from, to string) {
	m.T.Helper()
	m.Check(m.Fake.RenameShare(from, to))
}

func (m *Member) DeleteShares(names ...string) {
	m.T.Helper()
	for _, name := range names {
		m.Check(m.Fake.DeleteSubvolume(name))
	}
}

func (m *Member) WantReplicas(want string) {
	m.T.Helper()
	replicas, err := m.Fake.Replicas(m.Ctx())
	m.Check(err)
	var names []string
	for _, r := range replicas {
		names = append(names, r.Share)
	}
	slices.Sort(names)
	if got := strings.Join(names, " "); got != want {
		m.T.Errorf("%s has replicas of %q, want %q", m.Name, got, want)
	}
}

// SpoilTree replicates a bad state of the tree and returns the snapshot from before it.
func SpoilTree(a *Member) (good string) {
	good = a.Shown("photos-nas-b").Base
	a.Write("photos", map[string]string{"one": "bad"})
	a.Write("photos/raw", map[string]string{"two": "bad"})
	a.Cluster.Advance(6 * time.Minute)
	return good
}

func NumberedFiles(from, to int, content string) map[string]string {
	files := map[string]string{}
	for i := from; i < to; i++ {
		files[fmt.Sprint(i)] = content
	}
	return files
}

// Rewrite writes a range of files and waits for the next run.
func (m *Member) Rewrite(from, to int, content string) {
	m.Write("docs", NumberedFiles(from, to, content))
	time.Sleep(time.Minute)
}

// NewTree creates photos with raw in it, and 2026 in that.
func (m *Member) NewTree() {
	m.T.Helper()
	for _, share := range TreeShares {
		m.NewShare("photos"+share, nil)
	}
	m.WriteTree("1")
}

var TreeShares = []string{"", "/raw", "/raw/2026"}

func (m *Member) WriteTree(version string) {
	m.T.Helper()
	for _, share := range TreeShares {
		m.Write("photos"+share, map[string]string{"version": share + version})
	}
}

func (m *Member) WantTree(root, version string) {
	m.T.Helper()
	for _, share := range TreeShares {
		m.WantFile(root+share, "version", share+version)
	}
}

func (m *Member) NewestName(source *Member, share string) string {
	all := m.Committed(source, share)
	return all[len(all)-1].Dir
}

// WantExactly checks all files of a subvolume.
func (m *Member) WantExactly(at string, want map[string]string) {
	m.T.Helper()
	if files, err := m.Fake.Files(at); err != nil || !maps.Equal(files, want) {
		m.T.Errorf("%s: %s has %v, %v; want %v", m.Name, at, files, err, want)
	}
}

func (m *Member) SubvolumeOf(share string) btrfs.UUID {
	m.T.Helper()
	found, err := m.Fake.Share(m.Ctx(), share)
	m.Check(err)
	return found.UUID
}

func (m *Member) WantWritable(want bool, shares ...string) {
	m.T.Helper()
	for _, share := range shares {
		err := m.Fake.WriteFile(share, "probe", nil)
		if (want && err != nil) || (!want && !errors.Is(err, syscall.EROFS)) {
			m.T.Errorf("writing to %s: %v; want writable: %t", share, err, want)
		}
	}
}
