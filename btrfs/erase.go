package btrfs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// PrivateData describes the .btrmesh directory of a pool.
type PrivateData struct {
	Exists     bool
	Subvolumes []PrivateSubvolume // nested ones precede those that enclose them
	Mounts     []string           // mount points that show one of them, or that are inside the directory
}

// PrivateSubvolume is a subvolume below .btrmesh.
type PrivateSubvolume struct {
	ID   uint64
	Path string // relative to .btrmesh
}

// PrivateData reads what [Pool.ErasePrivateData] would delete.
func (p *Pool) PrivateData(ctx context.Context) (data PrivateData, err error) {
	defer sys.WrapError("list private data", p.path, &err)
	dir, err := p.FindDir()
	if errors.Is(err, fs.ErrNotExist) {
		return PrivateData{}, nil
	}
	if err != nil {
		return PrivateData{}, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	base, err := fstree.LocationOf(dir)
	if err != nil {
		return PrivateData{}, err
	}
	all, err := readForest(ctx, p.dir)
	if err != nil {
		return PrivateData{}, err
	}
	paths, err := all.below(base, fstree.FindDir(p.dir))
	if err != nil {
		return PrivateData{}, err
	}
	table, own, err := p.mountTable()
	if err != nil {
		return PrivateData{}, err
	}
	data.Exists = true
	for id, at := range paths {
		data.Subvolumes = append(data.Subvolumes, PrivateSubvolume{id, at})
	}
	slices.SortFunc(data.Subvolumes, func(a, b PrivateSubvolume) int { return cmp.Compare(b.Path, a.Path) })
	inside := path.Join(own.Mountpoint, DirName) + "/"
	for _, m := range table {
		id, isOfPool := mountedSubvolume(m, own)
		if (isOfPool && paths[id] != "") || strings.HasPrefix(m.Mountpoint+"/", inside) {
			data.Mounts = append(data.Mounts, m.Mountpoint)
		}
	}
	return data, nil
}

// ErasePrivateData durably deletes .btrmesh with all its subvolumes. It deletes nothing if one of them is
// mounted. After an interruption, another call deletes the rest.
func (p *Pool) ErasePrivateData(ctx context.Context) (err error) {
	defer sys.WrapError("erase private data", p.path, &err)
	data, err := p.PrivateData(ctx)
	if err != nil || !data.Exists {
		return err
	}
	if len(data.Mounts) > 0 {
		return fmt.Errorf("%s is mounted", data.Mounts[0])
	}
	for _, subvolume := range data.Subvolumes {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := p.DeleteByID(subvolume.ID); err != nil {
			return fmt.Errorf("%s: %w", subvolume.Path, err)
		}
	}
	// The path of the pool may lead to another file system by now.
	root, err := os.OpenRoot(fmt.Sprint("/proc/self/fd/", p.dir.Fd()))
	if err != nil {
		return err
	}
	defer root.Close() //nolint:errcheck // opened for reading
	if err := root.RemoveAll(DirName); err != nil {
		return err
	}
	return p.Sync()
}
