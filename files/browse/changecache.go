package browse

import (
	"sync"

	"btrmesh/btrfs"
)

// Sizes in bytes.
const (
	maxCachedChanges = 8 << 20
	cachedPairSize   = 128 // of a map entry
	cachedPathSize   = 32  // besides the text
)

// ChangeCache remembers how the names in snapshots differ, which never changes. The next page of a search and
// a search for another pattern then open only the snapshots that may have a match. It is safe for concurrent
// use. The zero value is empty, and a nil cache remembers nothing.
type ChangeCache struct {
	mu    sync.Mutex
	paths map[changeKey][]btrfs.NamedPath
	size  int
}

// changeKey identifies the paths in and above a directory that one subvolume has and another lacks.
type changeKey struct {
	own, other btrfs.UUID
	dir        string
	recursive  bool
}

func (k changeKey) sizeWith(paths []btrfs.NamedPath) int {
	size := cachedPairSize + len(k.dir)
	for _, p := range paths {
		size += cachedPathSize + len(p.Path)
	}
	return size
}

// get returns a list that must not be modified.
func (c *ChangeCache) get(k changeKey) (paths []btrfs.NamedPath, found bool) {
	if c == nil {
		return nil, false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	paths, found = c.paths[k]
	return paths, found
}

// put makes room by evicting arbitrary entries.
func (c *ChangeCache) put(k changeKey, paths []btrfs.NamedPath) {
	size := k.sizeWith(paths)
	if c == nil || size > maxCachedChanges/8 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, found := c.paths[k]; found {
		return
	}
	for old, oldPaths := range c.paths {
		if c.size+size <= maxCachedChanges {
			break
		}
		c.size -= old.sizeWith(oldPaths)
		delete(c.paths, old)
	}
	if c.paths == nil {
		c.paths = map[changeKey][]btrfs.NamedPath{}
	}
	c.paths[k] = paths
	c.size += size
}
