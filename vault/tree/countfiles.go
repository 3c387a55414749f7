package tree

import (
	"crypto/sha256"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/internal/recyclebin"
	"btrmesh/vault/format"
)

// fileVersion is a regular file on one side of a comparison.
type fileVersion struct {
	inode     inodeID
	content   [sha256.Size]byte // hash of the blob IDs
	modified  filetree.Time
	dataBytes int64
	spans     []Span // nil for a file of one blob, or if a blob is lost
	isInBin   bool   // under all its names

	successor *fileVersion // the file that has its path in the newer tree
	isMatched bool
}

// fileSet holds the files of one tree that differ in the other, each once.
type fileSet struct {
	files  []*fileVersion
	linked map[uint64]*fileVersion // by fingerprint
}

// fileChanges pairs the old and new versions of files.
type fileChanges struct {
	index        Sizer
	sharesInodes bool // the trees are snapshots of one subvolume
	old, now     fileSet
	changes      btrfs.Losses
}

// describe returns nil for nil.
func (c *fileChanges) describe(at place, n *Node) *fileVersion {
	if n == nil {
		return nil
	}
	hash := sha256.New()
	for _, id := range n.Content {
		hash.Write(id[:])
	}
	v := &fileVersion{inode: n.inodeID(), content: [sha256.Size]byte(hash.Sum(nil)), modified: n.Modified, dataBytes: n.Size}
	v.isInBin = recyclebin.Contains(at.path)
	for _, hole := range n.Holes {
		v.dataBytes -= hole.Length
	}
	if len(n.Content) > 1 {
		v.spans, _ = n.Layout(c.index) // without it, all data of the file counts as new
	}
	return v
}

// track remembers the files at one path until all are known. Either may be nil.
func (c *fileChanges) track(at place, old, now *Node) {
	before := c.add(&c.old, at, old)
	after := c.add(&c.now, at, now)
	if before != nil && before.successor == nil {
		before.successor = after
	}
}

func (c *fileChanges) add(set *fileSet, at place, n *Node) *fileVersion {
	if n == nil {
		return nil
	}
	if !n.isLinked() {
		set.files = append(set.files, c.describe(at, n))
		return set.files[len(set.files)-1]
	}
	if set.linked == nil {
		set.linked = map[uint64]*fileVersion{}
	}
	key := n.fingerprint()
	if set.linked[key] == nil {
		set.linked[key] = c.describe(at, n)
		set.files = append(set.files, set.linked[key])
	}
	set.linked[key].isInBin = set.linked[key].isInBin && recyclebin.Contains(at.path)
	return set.linked[key]
}

// count records the two versions of a file. One may be nil.
func (c *fileChanges) count(old, now *fileVersion) {
	if old != nil && !old.isInBin && !now.keeps(old) && !old.successor.keeps(old) {
		c.changes.Lost++
	}
	switch {
	case now == nil:
		c.changes.Deleted++
	case old == nil:
		c.changes.Added++
		c.changes.Bytes += now.dataBytes
	case old.content != now.content:
		c.changes.Modified++
		c.changes.Bytes += now.dataBytes - sharedBytes(old, now)
	}
}

// keeps reports whether v has the content of old, outside any recycle bin. v may be nil.
func (v *fileVersion) keeps(old *fileVersion) bool {
	return v != nil && !v.isInBin && v.content == old.content
}

// sharedBytes returns the size of the data blobs of now that old has too.
func sharedBytes(old, now *fileVersion) (shared int64) {
	known := make(map[format.ID]bool, len(old.spans))
	for _, span := range old.spans {
		known[span.Blob] = true
	}
	for _, span := range now.spans {
		if !span.IsHole && known[span.Blob] {
			shared += span.Length
		}
	}
	return shared
}

// total pairs the tracked files, by the strongest evidence first, and returns all changes.
func (c *fileChanges) total() btrfs.Losses {
	type state struct {
		content  [sha256.Size]byte
		modified filetree.Time
	}
	for _, old := range c.old.files {
		changedInPlace := c.sharesInodes && old.successor != nil && old.successor.inode == old.inode
		if changedInPlace && !old.successor.isMatched {
			c.pair(old, old.successor)
		}
	}
	pairBy(c, func(v *fileVersion) state { return state{v.content, v.modified} })
	if c.sharesInodes { // it comes after the content, because two file systems can assign equal numbers
		pairBy(c, func(v *fileVersion) inodeID { return v.inode })
	}
	for _, old := range c.old.files {
		switch {
		case old.isMatched:
		case old.successor != nil && !old.successor.isMatched:
			c.pair(old, old.successor)
		default:
			c.count(old, nil)
		}
	}
	for _, now := range c.now.files {
		if !now.isMatched {
			c.count(nil, now)
		}
	}
	return c.changes
}

func (c *fileChanges) pair(old, now *fileVersion) {
	old.isMatched = true
	now.isMatched = true
	c.count(old, now)
}

// pairBy pairs the unmatched files that have equal keys.
func pairBy[K comparable](c *fileChanges, key func(*fileVersion) K) {
	candidates := map[K][]*fileVersion{}
	for _, old := range c.old.files {
		if !old.isMatched {
			candidates[key(old)] = append(candidates[key(old)], old)
		}
	}
	for _, now := range c.now.files {
		if list := candidates[key(now)]; len(list) > 0 && !now.isMatched {
			c.pair(list[0], now)
			candidates[key(now)] = list[1:]
		}
	}
}
