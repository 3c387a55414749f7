package btrfs

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
)

// comparison is the result of comparing a share with one of its snapshots.
type comparison struct {
	differs bool
	through uint64 // the last committed transaction that the result covers
}

// comparisons remembers results, so that each tree leaf is compared only once. The zero value is
// empty. It is safe for concurrent use.
type comparisons struct {
	mu      sync.Mutex
	mount   uint64
	byShare map[UUID]map[UUID]comparison // the inner maps, by snapshot, are never modified
}

func (c *comparisons) load(mount uint64, share UUID) map[UUID]comparison {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mount != mount {
		return nil
	}
	return c.byShare[share]
}

func (c *comparisons) store(mount uint64, share UUID, results map[UUID]comparison) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byShare == nil || c.mount != mount {
		c.mount, c.byShare = mount, map[UUID]map[UUID]comparison{}
	}
	c.byShare[share] = results
}

// discountReads lowers touched, the last transaction that wrote to the share's tree, to that of the
// oldest source snapshot from which the share differs only in access times. It must be the oldest,
// because each task compares the result with its own snapshot.
func (p *Pool) discountReads(ctx context.Context, share Share, version Version, touched uint64) (uint64, error) {
	all, err := p.snapshotsOfAt(ctx, version, share.UUID)
	if err != nil {
		return 0, err
	}
	var older []Snapshot
	for _, s := range all {
		if s.OTransID < touched && (share.Top || s.CTransID <= s.OTransID) { // trimming writes to a snapshot
			older = append(older, s)
		}
	}
	slices.SortFunc(older, func(a, b Snapshot) int { return cmp.Compare(b.OTransID, a.OTransID) })

	known, results := p.index.compared.load(version.mount, share.UUID), map[UUID]comparison{}
	changed := touched
	for _, s := range older {
		result := known[s.UUID]
		if !result.differs && result.through < touched {
			if result, err = p.compareWith(ctx, share, s, max(result.through, s.OTransID)+1); err != nil {
				return 0, err
			}
		}
		results[s.UUID] = result
		if result.differs {
			break
		}
		changed = s.OTransID
	}
	p.index.compared.store(version.mount, share.UUID, results)
	return changed, nil
}

// compareWith looks up in snap every item of the share's leaves from transaction since or later, and
// stops at the first difference. Removed items need no search: removing a name, an attribute or an
// extent also changes the inode that it belonged to.
func (p *Pool) compareWith(ctx context.Context, share Share, snap Snapshot, since uint64) (comparison, error) {
	committed, err := p.lastCommit()
	if err != nil {
		return comparison{}, err
	}
	private := p.privateInodesOf(share)
	var taken Subvolume
	if share.Top {
		f, err := readEnclosing(p.dir, snap.ID)
		if err != nil {
			return comparison{}, err
		}
		taken = f.at(snap.ID).Subvolume
	}
	before := itemWindow{fs: p.dir, tree: snap.ID, items: map[fstree.Key][]byte{}}
	for it, err := range fstree.SearchSince(p.dir, share.ID, since, fstree.Key{}, fstree.LastKey()) {
		if err := cmp.Or(err, context.Cause(ctx)); err != nil {
			return comparison{}, err
		}
		data, found, err := before.find(it.Key)
		if err != nil && !errors.Is(err, unix.ENOENT) { // ENOENT: the snapshot was just deleted
			return comparison{}, err
		}
		if found && equalExceptAccess(it, data) {
			continue
		}
		isTrimmedAway, err := private.explains(it, data, taken)
		if err != nil {
			return comparison{}, err
		}
		if !isTrimmedAway {
			return comparison{differs: true}, nil
		}
	}
	return comparison{through: committed}, nil
}

// equalExceptAccess reports whether an item has the given data, apart from the fields that reading a
// file updates.
func equalExceptAccess(it fstree.Item, data []byte) bool {
	if it.Kind != fstree.TypeInodeItem || len(it.Data) != fstree.InodeItemSize || len(data) != fstree.InodeItemSize {
		return bytes.Equal(it.Data, data)
	}
	// Offsets in struct btrfs_inode_item. atime lies between reserved and ctime.
	const transID, size, reserved, ctime = 8, 16, 80, 124
	return bytes.Equal(it.Data[:transID], data[:transID]) &&
		bytes.Equal(it.Data[size:reserved], data[size:reserved]) &&
		bytes.Equal(it.Data[ctime:], data[ctime:])
}

// itemWindow looks up ascending keys in a tree, with one search for each run of neighbours.
type itemWindow struct {
	fs    *os.File
	tree  uint64
	items map[fstree.Key][]byte
}

func (w *itemWindow) find(k fstree.Key) (data []byte, found bool, err error) {
	const size = 256 // items; about two leaves
	if data, found = w.items[k]; found {
		return data, true, nil
	}
	clear(w.items)
	for it, err := range fstree.Search(w.fs, w.tree, k, fstree.LastKey()) {
		if err != nil {
			return nil, false, err
		}
		w.items[it.Key] = bytes.Clone(it.Data)
		if len(w.items) == size {
			break
		}
	}
	data, found = w.items[k]
	return data, found, nil
}
