package shares

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/machine/rockstor"
	"btrmesh/internal/snapshot/ignore"
	"btrmesh/internal/snapshot/nesting"
	"btrmesh/mesh/pools"
	"btrmesh/state/task"
)

// FilterOf returns the filter for a new copy of a subvolume. Patterns start at the top of its share, whether or not
// a task copies that, so no change of a policy's selection can move them.
func FilterOf(ctx context.Context, pool *pools.Pool, settings task.Settings, subvolume btrfs.Share) (ignore.Filter, error) {
	if !settings.IgnoresFiles() {
		return ignore.Filter{}, nil
	}
	top, err := outermost(ctx, pool, subvolume)
	if err != nil {
		return ignore.Filter{}, fmt.Errorf("find the share around %s: %w", subvolume.Name, err)
	}
	paths := []string{top.Path, rockstor.MountPoint(top.Name)}
	filter := settings.Filter().Within(paths...)
	for _, at := range paths {
		filter = filter.WidenExceptions(path.Dir(at), func(name string) bool { return isMissingSibling(ctx, pool, top, path.Dir(at), name) })
	}
	filter = filter.RelocateExceptions(ignore.Whereabouts{
		Name:      path.Base(top.Name),
		HasFolder: func(dir string) bool { return exists(pool, path.Join(top.Path, dir)) },
		Exists:    func(dir string) bool { return exists(pool, dir) },
	})
	if part, isPart := strings.CutPrefix(subvolume.Name, top.Name+"/"); isPart {
		filter.Part = part
	}
	return filter, nil
}

// isMissingSibling reports whether a pattern that starts with dir/name can only mean a share beside top that no longer exists.
func isMissingSibling(ctx context.Context, pool *pools.Pool, top btrfs.Share, dir, name string) bool {
	_, err := pool.Share(ctx, path.Join(path.Dir(top.Name), name))
	if err == nil || name == pool.Name { // Rockstor mounts the pool beside its shares
		return false
	}
	return !exists(pool, path.Join(top.Path, dir)) // a share in the pool /data may have a folder "data"
}

func exists(pool *pools.Pool, name string) bool {
	_, err := pools.Read(pool, func() (fs.FileInfo, error) { return os.Lstat(name) })
	return err == nil
}

// outermost returns the top of the share that a subvolume belongs to. Pool.Shares would omit one that a handover has frozen.
func outermost(ctx context.Context, pool *pools.Pool, subvolume btrfs.Share) (btrfs.Share, error) {
	for _, name := range nesting.Parents(subvolume.Name) {
		outer, err := pool.Share(ctx, name)
		switch {
		case IsGone(err): // a plain directory
		case err != nil:
			return btrfs.Share{}, err
		case outer.Elsewhere == subvolume.Elsewhere && outer.Path != "":
			return outer, nil
		}
	}
	return subvolume, nil
}
