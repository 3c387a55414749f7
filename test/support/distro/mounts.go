package distro

import (
	"os"
	"path"
	"slices"
	"strings"
)

const mountDir = "/mnt2/"

// Tank is where Rockstor mounts the pool tank.
const Tank = mountDir + "tank"

// Mnt2 returns the path at which the test finds Rockstor's mount of a pool or share. Clients see a share there.
func (s *System) Mnt2(name string) string { return s.Path(mountDir + name) }

// MountPool gives Rockstor the pool that the test has mounted on dir. It imports no share.
func (s *System) MountPool(name, dir string) {
	s.tb.Helper()
	s.Bind(dir, mountDir+name)
	s.pools = slices.Insert(s.pools, 0, name)
}

// UnmountPool takes a pool and the mounts of its shares away. Rockstor remembers the shares.
func (s *System) UnmountPool(name string) {
	s.tb.Helper()
	device := s.deviceOf(name)
	s.unmountIf(func(m mount) bool { return m.device == device })
	s.pools = slices.DeleteFunc(s.pools, func(pool string) bool { return pool == name })
}

// MountShare imports and mounts one share of tank.
func (s *System) MountShare(name string) {
	s.tb.Helper()
	s.shares[name] = share{pool: "tank", id: s.subvolumeID(s.Path(path.Join(Tank, name)))}
	s.mountShare(name, s.shares[name])
}

// UnmountShare unmounts /mnt2/NAME if it is mounted.
func (s *System) UnmountShare(name string) {
	s.tb.Helper()
	s.unmountIf(func(m mount) bool { return m.name == name })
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

// mountShare mounts by subvolume ID. It leaves an existing mount alone, even one of another subvolume.
func (s *System) mountShare(name string, record share) {
	if s.deviceOf(name) != "" {
		return
	}
	s.mkdir(s.Mnt2(name))
	s.run("mount", "-t", "btrfs", "-o", "subvolid="+record.id, s.deviceOf(record.pool), s.Mnt2(name))
}

// A mount is an entry of the mount table below /mnt2.
type mount struct {
	name   string // relative to /mnt2
	device string
}

// mounts returns the oldest mount first.
func (s *System) mounts() []mount {
	table, err := os.ReadFile("/proc/self/mounts")
	s.must(err)
	var mounts []mount
	for line := range strings.Lines(string(table)) {
		words := strings.Split(line, " ")
		if name, isBelow := strings.CutPrefix(words[1], s.Mnt2("")+"/"); isBelow {
			mounts = append(mounts, mount{name: strings.ReplaceAll(name, `\040`, " "), device: words[0]})
		}
	}
	return mounts
}

// deviceOf returns the device that is mounted on /mnt2/NAME, or "".
func (s *System) deviceOf(name string) string {
	for _, m := range s.mounts() {
		if m.name == name {
			return m.device
		}
	}
	return ""
}

func (s *System) unmountIf(selects func(mount) bool) {
	for _, m := range slices.Backward(s.mounts()) {
		if selects(m) {
			s.run("umount", "--lazy", s.Mnt2(m.name))
		}
	}
}
