package meshtest

import (
	"os"
	"path/filepath"

	"btrmesh/btrfs"
)

// PlainDisk is a disk without btrfs, whose files are in a real directory.
type PlainDisk struct {
	Path   string // its mount point
	member *Member
	drawer string // where its files are while it is unplugged
}

// NewPlainDisk mounts an empty disk at a path that ends in usb.
func (m *Member) NewPlainDisk() *PlainDisk {
	m.T.Helper()
	return m.NewPlainDiskAt(filepath.Join(m.T.TempDir(), "usb"))
}

// NewPlainDiskAt mounts an empty disk at path.
func (m *Member) NewPlainDiskAt(path string) *PlainDisk {
	m.T.Helper()
	d := &PlainDisk{Path: path, member: m, drawer: filepath.Join(m.T.TempDir(), "disk")}
	m.Check(os.Mkdir(d.drawer, 0o700))
	d.PlugIn()
	return d
}

func (d *PlainDisk) PlugIn() {
	d.member.T.Helper()
	d.member.Check(os.Rename(d.drawer, d.Path))
	d.member.plainDisks.Store(d.Path, true)
}

func (d *PlainDisk) Unplug() {
	d.member.T.Helper()
	d.member.plainDisks.Delete(d.Path)
	d.member.Check(os.Rename(d.Path, d.drawer))
}

func (m *Member) mountedDisks() (disks []btrfs.FileSystem, _ error) {
	for path := range m.plainDisks.Range {
		disks = append(disks, btrfs.FileSystem{Path: path.(string), Type: "ext4", Device: "/dev/sdb1"}) //nolint:errcheck // see PlugIn
	}
	return disks, nil
}
