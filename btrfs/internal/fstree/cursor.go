package fstree

import (
	"math"
	"os"
	"sort"
)

// cursorItems is the number of items that a cursor reads at once: about two leaves.
const cursorItems = 256

// Cursor looks up keys in a tree that does not change. One search serves a run of neighbouring keys
// of one inode, whether they exist or not.
type Cursor struct {
	Subvolume   *os.File
	ReadAhead   bool // also read the following inodes, for a caller that visits most of them
	first, last Key  // the range that items covers
	items       []Item
	data        []byte // backs items
}

// OwnTree selects the tree of the subvolume that a search is called on.
const OwnTree = 0

// Find returns the item with key k, or the zero item. Its data is valid until the next call.
func (c *Cursor) Find(k Key) (Item, error) {
	if k.less(c.first) || c.last.less(k) {
		if err := c.load(k); err != nil {
			return Item{}, err
		}
	}
	i := sort.Search(len(c.items), func(i int) bool { return !c.items[i].less(k) })
	if i == len(c.items) || c.items[i].Key != k {
		return Item{}, nil
	}
	return c.items[i], nil
}

func (c *Cursor) load(from Key) error {
	c.first, c.last, c.items, c.data = from, Key{from.ID, math.MaxUint8, math.MaxUint64}, c.items[:0], c.data[:0]
	if c.ReadAhead {
		c.last = LastKey()
	} else if from.Kind == TypeInodeItem { // often the only item needed, and a single key takes one system call
		c.last = from
	}
	batch := uint32(cursorItems)
	if from == c.last {
		batch = 1
	}
	for it, err := range SearchInBatches(c.Subvolume, OwnTree, 0, from, c.last, batch) {
		if err != nil {
			c.last = Key{}
			return err
		}
		c.data = append(c.data, it.Data...)
		c.items = append(c.items, Item{it.Key, c.data[len(c.data)-len(it.Data):]})
		if len(c.items) == cursorItems {
			c.last = it.Key
			break
		}
	}
	return nil
}
