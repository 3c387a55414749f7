package btrfs

import (
	"context"
	"errors"
	"os"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

// regroupSnapshots repairs inconsistent quotas after they were switched off and on in Rockstor, which then puts only
// the shares back into their groups. While an older snapshot shares data with such a group from outside, the kernel
// marks quotas as inconsistent at each new snapshot. regroupSnapshots adds the older ones and starts a rescan.
//
// It covers the whole pool, because a snapshot of any share that it left out would cancel the rescan.
func (p *Pool) regroupSnapshots(ctx context.Context) error {
	status, err := readQuotaStatus(p.dir)
	if err != nil || status&quotaInconsistent == 0 || !kernelAccountsForSnapshots() {
		return err
	}
	strays, err := p.straySnapshots(ctx)
	if err != nil || len(strays) == 0 {
		return err
	}
	p.index.regrouping.Lock()
	defer p.index.regrouping.Unlock()
	if running, err := isRescanning(p.dir); err != nil || running { // it would miscount the data that it has passed
		return err
	}
	hasChanged := false
	for id, group := range strays {
		args := struct{ assign, member, group uint64 }{1, id, uint64(group)} // struct btrfs_ioctl_qgroup_assign_args
		switch err := ioctl(p.dir, iocQgroupAssign, unsafe.Pointer(&args)); {
		case err == nil:
			hasChanged = true
		case errors.Is(err, unix.EEXIST), errors.Is(err, unix.ENOENT): // added or deleted meanwhile
		default:
			return failIoctl("add a snapshot to quota group "+group.String()+" of", p.path, err)
		}
	}
	if !hasChanged {
		return nil
	}
	return failIoctl("rescan quotas of", p.path, ioctl(p.dir, iocRescan, unsafe.Pointer(new(rescanArgs))))
}

// straySnapshots returns, by subvolume ID, the group of its share for each snapshot that is in no group. It considers
// the snapshots that join this group when they are taken: source snapshots and those of Rockstor.
func (p *Pool) straySnapshots(ctx context.Context) (map[uint64]qgroupID, error) {
	version, err := p.Version()
	if err != nil {
		return nil, err
	}
	f, err := p.forestAt(ctx, version)
	if err != nil {
		return nil, err
	}
	groups, err := p.groupsByOrigin(ctx, f)
	if err != nil || len(groups) == 0 {
		return nil, err
	}
	own, err := p.snapshotsAt(ctx, version)
	if err != nil {
		return nil, err
	}
	strays := map[uint64]qgroupID{}
	for id, t := range f {
		group, hasGroup := groups[t.ParentUUID]
		if !hasGroup || !t.linked {
			continue
		}
		parents, err := parentQgroups(p.dir, id)
		if err != nil {
			return nil, err
		}
		if len(parents) > 0 {
			continue
		}
		dir, err := findDir(p.dir)(inode{t.ParentID, t.dir})
		if err != nil && !errors.Is(err, unix.ENOENT) {
			return nil, err
		}
		if inSnapshotStore(dir) || slices.ContainsFunc(own, func(s Snapshot) bool { return s.ID == id }) {
			strays[id] = group
		}
	}
	return strays, nil
}

// groupsByOrigin returns the groups of Rockstor's shares, by the parent UUID that their snapshots have. After a rollback
// in Rockstor, the older snapshots have that of the deleted subvolume from which the share was made.
func (p *Pool) groupsByOrigin(ctx context.Context, f forest) (map[UUID]qgroupID, error) {
	shares, err := p.Shares(ctx)
	if err != nil {
		return nil, err
	}
	exists := map[UUID]bool{}
	for _, t := range f {
		exists[t.UUID] = t.linked
	}
	groups := map[UUID]qgroupID{}
	for _, s := range shares {
		group, found, err := unlimitedShareQgroup(p.dir, s.ID)
		if err != nil {
			return nil, err
		}
		if !found {
			continue
		}
		groups[s.UUID] = group
		if !s.MadeFrom.IsZero() && !exists[s.MadeFrom] {
			groups[s.MadeFrom] = group
		}
	}
	return groups, nil
}

// unlimitedShareQgroup returns the only group of a subvolume, if Rockstor made it and it has no limit. Older snapshots
// could take a group over its limit, and clients could then no longer write.
func unlimitedShareQgroup(fs *os.File, id uint64) (group qgroupID, found bool, err error) {
	parents, err := parentQgroups(fs, id)
	if err != nil || len(parents) != 1 || !parents[0].isForOneShare() {
		return 0, false, err
	}
	isLimited, err := hasQgroupLimit(fs, parents[0], parents[0])
	return parents[0], !isLimited, err
}
