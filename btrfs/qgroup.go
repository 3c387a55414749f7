package btrfs

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"os"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// Item types of the quota tree, besides TypeQgroupInfo.
const (
	typeQgroupStatus   = 240
	typeQgroupLimit    = 244
	typeQgroupRelation = 246
)

// qgroupID identifies a quota group. The top 16 bits are its level. At level 0, it equals the ID of
// a subvolume.
type qgroupID uint64

const firstHigherQgroup = 1 << 48

// String returns the form that btrfs-progs uses, such as "1/100".
func (id qgroupID) String() string {
	return fmt.Sprintf("%d/%d", uint64(id/firstHigherQgroup), uint64(id%firstHigherQgroup))
}

// isForOneShare reports whether id is on the level where Rockstor makes a group for each share. Rockstor
// adds a new share to a group of its own, and destroys a group together with its share.
func (id qgroupID) isForOneShare() bool {
	const rockstorLevel = 2015
	return id/firstHigherQgroup == rockstorLevel
}

// quotaStatus holds the BTRFS_QGROUP_STATUS_FLAG_* bits. It is zero without quotas.
type quotaStatus uint64

const (
	quotaOn           quotaStatus = 1 << 0
	quotaInconsistent quotaStatus = 1 << 2
	quotaSimple       quotaStatus = 1 << 3
)

// quotaItems calls visit for each item of the quota tree in a key range. The items hold only 64-bit
// fields; missing ones are zero. A file system without quotas has no items.
func quotaItems(fs *os.File, first, last fstree.Key, visit func(k fstree.Key, fields [4]uint64)) error {
	for it, err := range fstree.Search(fs, fstree.TreeQuota, first, last) {
		if errors.Is(err, unix.ENOENT) {
			return nil
		}
		if err != nil {
			return err
		}
		var fields [4]uint64
		for i := range min(len(fields), len(it.Data)/8) {
			fields[i] = binary.LittleEndian.Uint64(it.Data[8*i:])
		}
		visit(it.Key, fields)
	}
	return nil
}

func readQuotaStatus(fs *os.File) (status quotaStatus, err error) {
	k := fstree.Key{Kind: typeQgroupStatus}
	err = quotaItems(fs, k, k, func(_ fstree.Key, fields [4]uint64) { status = quotaStatus(fields[2]) })
	return status, err
}

// parentQgroups returns the higher quota groups that a subvolume is a direct member of. It returns
// none with simple quotas, whose figures do not depend on how extents are shared.
func parentQgroups(fs *os.File, id uint64) (parents []qgroupID, err error) {
	status, err := readQuotaStatus(fs)
	if err != nil || status&(quotaOn|quotaSimple) != quotaOn {
		return nil, err
	}
	return qgroupsAbove(fs, qgroupID(id))
}

// qgroupsAbove returns the quota groups that a group is a direct member of.
func qgroupsAbove(fs *os.File, id qgroupID) (parents []qgroupID, err error) {
	first := fstree.Key{ID: uint64(id), Kind: typeQgroupRelation, Offset: max(firstHigherQgroup, uint64(id)+1)}
	last := fstree.Key{ID: uint64(id), Kind: typeQgroupRelation, Offset: math.MaxUint64}
	err = quotaItems(fs, first, last, func(k fstree.Key, _ [4]uint64) { parents = append(parents, qgroupID(k.Offset)) })
	return parents, err
}

// qgroupInherit is struct btrfs_qgroup_inherit with room for one group.
type qgroupInherit struct {
	_     uint64
	count uint64
	_     [7]uint64
	group qgroupID
}

// inheritanceOf returns the quota group that a snapshot of src must join to keep quotas consistent,
// or nil if joining one does not help.
func inheritanceOf(src *os.File) (*qgroupInherit, error) {
	if !kernelAccountsForSnapshots() {
		return nil, nil
	}
	info, err := Info(src)
	if err != nil {
		return nil, err
	}
	parents, err := parentQgroups(src, info.ID)
	if errors.Is(err, unix.EPERM) { // taking a snapshot needs no privilege, but reading quotas does
		return nil, nil
	}
	if err != nil || len(parents) != 1 {
		return nil, err
	}
	return &qgroupInherit{count: 1, group: parents[0]}, nil
}

// destroyQgroup removes the quota group of a deleted subvolume, unless it is gone or the kernel
// still needs it.
func destroyQgroup(fs *os.File, id uint64) error {
	args := struct{ create, id uint64 }{id: id} // struct btrfs_ioctl_qgroup_create_args
	err := sys.Ioctl(fs, sys.IocQgroupCreate, unsafe.Pointer(&args))
	quotasOff := errors.Is(err, unix.ENOTCONN)
	if quotasOff || errors.Is(err, unix.ENOENT) || errors.Is(err, unix.EBUSY) {
		return nil
	}
	return sys.FailIoctl("remove quota group "+qgroupID(id).String()+" of", fs.Name(), err)
}

// deletedSubvolume is a subvolume whose quota group the kernel will leave behind. The group can be
// removed only after the transaction that reclaims the subvolume's space.
type deletedSubvolume struct {
	id        uint64
	reclaimed uint64 // that transaction or a later one; 0 until the space is reclaimed
}

// deletedSubvolumes is a queue that is safe for concurrent use. The zero value is empty.
type deletedSubvolumes struct {
	mu   sync.Mutex
	list []deletedSubvolume
}

func (d *deletedSubvolumes) add(s deletedSubvolume) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.list = append(d.list, s)
}

func (d *deletedSubvolumes) take() (list []deletedSubvolume) {
	d.mu.Lock()
	defer d.mu.Unlock()
	list, d.list = d.list, nil
	return list
}

// queueQgroup schedules the removal of a deleted subvolume's quota group, if one will be left.
func (p *Pool) queueQgroup(id uint64) {
	if kernelRemovesQgroups() {
		return
	}
	if status, err := readQuotaStatus(p.dir); err != nil || status&quotaOn != 0 {
		p.index.deleted.add(deletedSubvolume{id: id})
	}
}

// removeQueuedQgroups removes the queued groups that are ready. It leaves those that it cannot remove
// to sweepQgroups.
func (p *Pool) removeQueuedQgroups() (failed error) {
	var ids []uint64 // removed last, because that opens a transaction
	for _, s := range p.index.deleted.take() {
		switch ready, err := p.isReclaimed(&s); {
		case err != nil:
			failed = err
		case ready:
			ids = append(ids, s.id)
		default:
			p.index.deleted.add(s)
		}
	}
	for _, id := range ids {
		failed = cmp.Or(failed, destroyQgroup(p.dir, id))
	}
	return failed
}

// isReclaimed updates s and reports whether the reclaiming of its space is committed.
func (p *Pool) isReclaimed(s *deletedSubvolume) (bool, error) {
	if s.reclaimed == 0 {
		for _, err := range fstree.Items(p.dir, fstree.TreeRoots, s.id, fstree.TypeRootItem) {
			return false, err
		}
		info, err := readFSInfo(p.dir)
		if err != nil {
			return false, err
		}
		s.reclaimed = info.generation
	}
	committed, err := p.lastCommit()
	return committed >= s.reclaimed, err
}

// sweepQgroups removes the quota groups that deleted subvolumes have left behind.
func sweepQgroups(ctx context.Context, fs *os.File) error {
	ids, err := staleQgroups(fs)
	for _, id := range ids {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := destroyQgroup(fs, id); err != nil {
			return err
		}
	}
	return err
}

// staleQgroups lists the level 0 groups whose subvolume is gone and that account for no space. It
// omits those after the newest subvolume, which may have been prepared for future ones.
func staleQgroups(fs *os.File) ([]uint64, error) {
	status, err := readQuotaStatus(fs)
	if err != nil {
		return nil, err
	}
	used, err := referenced(fs, fstree.Key{Offset: fstree.RootInode}, fstree.Key{Offset: firstHigherQgroup - 1})
	if err != nil || len(used) == 0 {
		return nil, err
	}
	var newest uint64
	for it, err := range fstree.Search(fs, fstree.TreeRoots, fstree.Key{ID: fstree.RootInode}, fstree.Key{ID: firstHigherQgroup}) {
		if err != nil {
			return nil, err
		}
		if it.Kind == fstree.TypeRootItem {
			newest = it.ID
			delete(used, it.ID)
		}
	}
	var stale []uint64
	for id, bytes := range used {
		if id < newest && (bytes == 0 || status&quotaInconsistent != 0) {
			stale = append(stale, id)
		}
	}
	return stale, nil
}
