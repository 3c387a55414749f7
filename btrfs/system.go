package btrfs

import (
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
	"btrmesh/internal/machine/container"
	"btrmesh/internal/machine/mounts"
)

// systemDirs are the directories that installers and systemd make subvolumes of. Those meant for the data of users
// and servers, such as /home and /var/lib/mysql, are absent.
var systemDirs = strings.Fields(`/ /boot /etc /opt /root /srv /swap /tmp /usr /usr/local
	/boot/grub2/arm64-efi /boot/grub2/i386-pc /boot/grub2/x86_64-efi /boot/writable
	/var /var/cache /var/crash /var/log /var/opt /var/spool /var/tmp /var/lib/machines /var/lib/portables`)

// markSystem sets [Share.System].
func (p *Pool) markSystem(f forest, shares []Share) error {
	system, err := p.systemSubvolumes(f)
	for i, s := range shares {
		shares[i].System = system[s.ID]
	}
	return err
}

// systemSubvolumes returns the IDs of the operating system's subvolumes, if the pool is the file system at "/".
func (p *Pool) systemSubvolumes(f forest) (map[uint64]bool, error) {
	if _, isRoot := p.mountedAt("/"); !isRoot || container.IsOwnRoot("/") {
		return nil, nil
	}
	table, err := btrfsMounts()
	if err != nil {
		return nil, err
	}
	paths := systemPaths(table)
	fromTop, err := f.selectBelow(fstree.Location{Tree: fstree.TreeTop}, fstree.FindDir(p.dir), func(t *tree) bool { return !t.ReadOnly })
	system := map[uint64]bool{}
	for id, name := range fromTop {
		system[id] = paths["/"+name]
	}
	return system, err
}

// systemPaths returns the paths, from the top level of the root file system, of the systemDirs and of the
// directories that enclose the mounted root.
func systemPaths(table mounts.Table) map[string]bool {
	i := slices.IndexFunc(table, func(m mounts.Mount) bool { return m.Path == "/" })
	if i < 0 {
		return nil
	}
	root := table[i]
	paths := map[string]bool{}
	for dir := root.Shows.Path; len(dir) > 1; dir = path.Dir(dir) {
		paths[dir] = true
	}
	for _, m := range table {
		if m.Shows.Top() != root.Shows.Top() {
			continue
		}
		for _, dir := range systemDirs {
			if rest, isInside := sys.CutDir(dir+"/", strings.TrimSuffix(m.Path, "/")); isInside {
				paths[path.Join(m.Shows.Path, rest)] = true
			}
		}
	}
	delete(paths, "/") // the top level is never a share
	return paths
}
