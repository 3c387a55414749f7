package btrfs

import (
	"context"
	"errors"
	"os"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// regroupSnapshots repairs inconsistent quotas after Rockstor has given its shares new groups, which it does at a restart
// and when quotas are switched on. It leaves the older snapshots out, and the share in its former group too. In either case
// the kernel marks quotas as inconsistent at each new snapshot. regroupSnapshots completes the move and starts a rescan.
//
// It covers the whole pool, because a snapshot of any share that it left out would cancel the rescan.
func (p *Pool) regroupSnapshots(ctx context.Context) error {
	status, err := readQuotaStatus(p.dir)
	if err != nil || status&quotaInconsistent == 0 || !kernelAccountsForSnapshots() {
		return err
	}
	changes, err := p.planRegrouping(ctx)
	if err != nil || len(changes) == 0 {
		return err
	}
	p.index.regrouping.Lock()
	defer p.index.regrouping.Unlock()
	if running, err := isRescanning(p.dir); err != nil || running { // it would miscount the data that it has passed
		return err
	}
	hasChanged := false
	for _, args := range changes {
		switch err := sys.Ioctl(p.dir, sys.IocQgroupAssign, unsafe.Pointer(&args)); {
		case err == nil:
			hasChanged = true
		case errors.Is(err, unix.EEXIST), errors.Is(err, unix.ENOENT): // changed or deleted meanwhile
		default:
			return sys.FailIoctl("change quota group "+args.group.String()+" of", p.path, err)
		}
	}
	if !hasChanged {
		return nil
	}
	return sys.FailIoctl("rescan quotas of", p.path, sys.Ioctl(p.dir, sys.IocRescan, unsafe.Pointer(new(rescanArgs))))
}

// qgroupAssignment is struct btrfs_ioctl_qgroup_assign_args.
type qgroupAssignment struct {
	assign uint64 // 1 adds the member, and 0 removes it
	member uint64
	group  qgroupID
}

// shareQgroups lists the groups that Rockstor has made for one share, in ascending order. It uses only the last.
type shareQgroups []qgroupID

// move returns the changes that put a subvolume into the last group only. It leaves one that is in any other group alone.
func (groups shareQgroups) move(id uint64, parents []qgroupID) (changes []qgroupAssignment) {
	current := groups[len(groups)-1]
	if !slices.Contains(parents, current) {
		changes = append(changes, qgroupAssignment{1, id, current})
	}
	for _, parent := range parents {
		if !slices.Contains(groups, parent) {
			return nil
		}
		if parent != current {
			changes = append(changes, qgroupAssignment{0, id, parent})
		}
	}
	return changes
}

// planRegrouping returns the changes for source snapshots and those of Rockstor, and then for the shares. The shares come
// last, because after an interruption their groups tell what is left to do.
func (p *Pool) planRegrouping(ctx context.Context) ([]qgroupAssignment, error) {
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
	var ofSnapshots, ofShares []qgroupAssignment
	for id, t := range f {
		if !t.linked {
			continue
		}
		if ofShare, isShare := groups[t.UUID]; isShare {
			ofShares = append(ofShares, ofShare.move(id, ofShare)...)
			continue
		}
		ofOrigin, hasOrigin := groups[t.ParentUUID]
		if !hasOrigin {
			continue
		}
		parents, err := parentQgroups(p.dir, id)
		if err != nil {
			return nil, err
		}
		changes := ofOrigin.move(id, parents)
		if len(changes) == 0 {
			continue
		}
		dir, err := fstree.FindDir(p.dir)(fstree.InodeID{Tree: t.ParentID, Number: t.dir})
		if err != nil && !errors.Is(err, unix.ENOENT) {
			return nil, err
		}
		if inSnapshotStore(dir) || slices.ContainsFunc(own, func(s Snapshot) bool { return s.ID == id }) {
			ofSnapshots = append(ofSnapshots, changes...)
		}
	}
	return slices.Concat(ofSnapshots, ofShares), nil
}

// groupsByOrigin returns the groups of Rockstor's shares, by the parent UUID that their snapshots have. After a rollback
// in Rockstor, the older snapshots have that of the deleted subvolume from which the share was made.
func (p *Pool) groupsByOrigin(ctx context.Context, f forest) (map[UUID]shareQgroups, error) {
	shares, err := p.Shares(ctx)
	if err != nil {
		return nil, err
	}
	exists := map[UUID]bool{}
	for _, t := range f {
		exists[t.UUID] = t.linked
	}
	groups := map[UUID]shareQgroups{}
	for _, s := range shares {
		found, err := unlimitedShareQgroups(p.dir, s.ID)
		if err != nil {
			return nil, err
		}
		if len(found) == 0 {
			continue
		}
		groups[s.UUID] = found
		if !s.MadeFrom.IsZero() && !exists[s.MadeFrom] {
			groups[s.MadeFrom] = found
		}
	}
	return groups, nil
}

// unlimitedShareQgroups returns the groups of a subvolume, if Rockstor made all of them and none has a limit. Leaving a
// group would lift its limit. Older snapshots could take a group over its limit, and clients could then no longer write.
func unlimitedShareQgroups(fs *os.File, id uint64) (shareQgroups, error) {
	parents, err := parentQgroups(fs, id)
	if err != nil {
		return nil, err
	}
	for _, group := range parents {
		isLimited, err := hasQgroupLimit(fs, anyLimit, group, group)
		if err != nil || isLimited || !group.isForOneShare() {
			return nil, err
		}
	}
	return parents, nil
}
