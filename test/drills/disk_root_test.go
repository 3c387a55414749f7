//go:build root

package drills

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"btrmesh/btrfs/image"
	"btrmesh/test/support/distro"
)

const diskSize = 512 << 20 // sparse

// A disk is a btrfs image.
type disk struct {
	lab   *lab
	label string
	image string
	dir   string // where it is mounted; empty while it is unplugged

	manager *distro.System // the Rockstor that has also mounted it, if any
}

func (l *lab) newDisk(label string) *disk {
	k := &disk{lab: l, label: label, image: filepath.Join(l.newDir("disk"), "image")}
	l.must(image.Create(k.image, diskSize, label))
	l.disks = append(l.disks, k)
	return k
}

// clone returns a copy of the disk. It unplugs the original, because both have the same UUID.
func (k *disk) clone() *disk {
	k.unplug()
	clone := &disk{lab: k.lab, label: k.label, image: filepath.Join(k.lab.newDir("disk"), "image")}
	k.lab.system("cp", "--sparse=always", k.image, clone.image)
	return clone
}

// plug mounts the disk on dir, and nowhere else.
func (k *disk) plug(dir string) {
	if k.dir == dir {
		return
	}
	k.unplug()
	k.lab.must(os.MkdirAll(dir, 0o755))
	_, err := image.Mount(k.image, dir, "noatime")
	k.lab.must(err)
	k.dir = dir
}

// giveTo makes a mounted disk a pool of Rockstor until it is unplugged.
func (k *disk) giveTo(rockstor *distro.System) {
	rockstor.MountPool(k.label, k.dir)
	k.manager = rockstor
}

// unplug unmounts the disk as soon as it is not busy.
func (k *disk) unplug() {
	if k.dir == "" {
		return
	}
	if k.manager != nil {
		k.manager.UnmountPool(k.label)
		k.manager = nil
	}
	var err error
	eventually(hangTimeout, func() bool {
		err = syscall.Unmount(k.dir, 0)
		return !errors.Is(err, syscall.EBUSY)
	})
	k.lab.must(err)
	k.dir = ""
}

func (k *disk) destroy() {
	k.unplug()
	k.lab.must(os.Remove(k.image))
	k.lab.disks = slices.DeleteFunc(k.lab.disks, func(other *disk) bool { return other == k })
}

// replace turns the disk into an empty one with the same label and mount point.
func (k *disk) replace() {
	dir := k.dir
	k.unplug()
	k.image += ".new"
	k.lab.must(image.Create(k.image, diskSize, k.label))
	if dir != "" {
		k.plug(dir)
	}
}

// read calls f with the top directory. It mounts an unplugged disk meanwhile, where no appliance looks for it.
func (k *disk) read(f func(dir string)) {
	if k.dir == "" {
		k.plug(k.lab.newDir("drawer"))
		defer k.unplug()
	}
	f(k.dir)
}
