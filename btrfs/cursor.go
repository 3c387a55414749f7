package btrfs

import (
	"math"
	"os"
	"sort"
)

// cursorItems is the number of items that a cursor reads at once: about two leaves.
const cursorItems = 256

// cursor looks up keys in a tree that does not change. One search serves a run of neighbouring keys
// of one inode, whether they exist or not.
type cursor struct {
	subvolume   *os.File
	readAhead   bool // also read the following inodes, for a caller that visits most of them
	first, last key  // the range that items covers
	items       []item
	data        []byte // backs items
}

// ownTree selects the tree of the subvolume that a search is called on.
const ownTree = 0

// find returns the item with key k, or the zero item. Its data is valid until the next call.
func (c *cursor) find(k key) (item, error) {
	if k.less(c.first) || c.last.less(k) {
		if err := c.load(k); err != nil {
			return item{}, err
		}
	}
	i := sort.Search(len(c.items), func(i int) bool { return !c.items[i].less(k) })
	if i == len(c.items) || c.items[i].key != k {
		return item{}, nil
	}
	return c.items[i], nil
}

func (c *cursor) load(from key) error {
	c.first, c.last, c.items, c.data = from, key{from.id, math.MaxUint8, math.MaxUint64}, c.items[:0], c.data[:0]
	if c.readAhead {
		c.last = lastKey()
	} else if from.kind == typeInodeItem { // often the only item needed, and a single key takes one system call
		c.last = from
	}
	for it, err := range search(c.subvolume, ownTree, from, c.last) {
		if err != nil {
			c.last = key{}
			return err
		}
		c.data = append(c.data, it.data...)
		c.items = append(c.items, item{it.key, c.data[len(c.data)-len(it.data):]})
		if len(c.items) == cursorItems {
			c.last = it.key
			break
		}
	}
	return nil
}
