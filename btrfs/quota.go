package btrfs

import (
	"context"
	"errors"
	"io/fs"
	"math"
	"os"
	"slices"
	"unsafe"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// QuotaHealth says whether the quota figures of a pool can be trusted.
type QuotaHealth uint8

// The states of a pool's quotas.
const (
	QuotasValid      QuotaHealth = iota // consistent, being rescanned, or disabled
	QuotasInaccurate                    // inconsistent, and no limit is set
	QuotasUnenforced                    // inconsistent, so the limits that are set may not hold
)

// quotaHealthOf reads a tree only if quotas are inconsistent.
func quotaHealthOf(dir *os.File, sysfsDir string) (QuotaHealth, error) {
	inconsistent, err := os.ReadFile(sysfsDir + "/qgroups/inconsistent")
	if errors.Is(err, fs.ErrNotExist) {
		return QuotasValid, nil
	}
	if err != nil || string(inconsistent) != "1\n" {
		return QuotasValid, err
	}
	if running, err := isRescanning(dir); err != nil || running {
		return QuotasValid, err
	}
	isLimited, err := hasQgroupLimit(dir, anyLimit, 0, math.MaxUint64)
	if isLimited {
		return QuotasUnenforced, err
	}
	return QuotasInaccurate, err
}

// rescanArgs is struct btrfs_ioctl_quota_rescan_args.
type rescanArgs struct {
	running uint64
	_       [7]uint64
}

func isRescanning(dir *os.File) (bool, error) {
	var args rescanArgs
	err := sys.Ioctl(dir, sys.IocRescanStatus, unsafe.Pointer(&args))
	return args.running != 0, err
}

// limitKinds holds BTRFS_QGROUP_LIMIT_* bits.
type limitKinds uint64

const (
	referencedLimit limitKinds = 1 << 0
	exclusiveLimit  limitKinds = 1 << 1
	anyLimit                   = referencedLimit | exclusiveLimit
)

// hasQgroupLimit reports whether any quota group from first to last has a limit of the given kinds.
func hasQgroupLimit(dir *os.File, kinds limitKinds, first, last qgroupID) (isLimited bool, err error) {
	lowest := fstree.Key{Kind: typeQgroupLimit, Offset: uint64(first)}
	highest := fstree.Key{Kind: typeQgroupLimit, Offset: uint64(last)}
	err = quotaItems(dir, lowest, highest, func(_ fstree.Key, fields [4]uint64) {
		isLimited = isLimited || limitKinds(fields[0])&kinds != 0
	})
	return isLimited, err
}

// removable returns the names of the groups that an owner may take a share out of. Rockstor reads a share's size from its group.
func removable(groups ...qgroupID) (names []string) {
	for _, group := range groups {
		if !group.isForOneShare() {
			names = append(names, group.String())
		}
	}
	return names
}

// suspectQgroups returns the removable higher groups through which a snapshot can have made quotas inconsistent.
func suspectQgroups(dir *os.File) ([]string, error) {
	if !kernelAccountsForSnapshots() {
		return nil, nil
	}
	var groups []qgroupID
	first := fstree.Key{Kind: fstree.TypeQgroupInfo, Offset: firstHigherQgroup}
	last := fstree.Key{Kind: fstree.TypeQgroupInfo, Offset: math.MaxUint64}
	err := quotaItems(dir, first, last, func(k fstree.Key, _ [4]uint64) { groups = append(groups, qgroupID(k.Offset)) })
	return removable(groups...), err
}

// QuotaConflict explains why each snapshot of a share invalidates quotas. The zero value means that they stay valid.
type QuotaConflict struct {
	Reason    string
	Removable []string // the groups involved, such as "1/100", except Rockstor's
}

// QuotaConflict predicts the effect of snapshots of share. It omits a conflict that [Pool.SnapshotAll] will repair.
func (p *Pool) QuotaConflict(ctx context.Context, share Share) (conflict QuotaConflict, err error) {
	defer sys.WrapError("read quota groups of", share.Name, &err)
	parents, err := parentQgroups(p.dir, share.ID)
	if err != nil || len(parents) == 0 {
		return QuotaConflict{}, err
	}
	if !kernelAccountsForSnapshots() {
		return exclusiveLimitConflict(p.dir, parents)
	}
	conflict, err = inheritanceConflict(p.dir, parents)
	if err != nil || conflict.Reason == "" {
		return QuotaConflict{}, err
	}
	repairs, err := p.planRegrouping(ctx)
	if err != nil {
		return QuotaConflict{}, err
	}
	if slices.ContainsFunc(repairs, func(a qgroupAssignment) bool { return slices.Contains(parents, a.group) }) {
		return QuotaConflict{}, nil
	}
	return conflict, nil
}

// exclusiveLimitConflict is for a kernel on which a snapshot stays out of the share's groups. Quotas stay consistent
// there. Only a group's exclusive size grows too large, which matters if it has a limit.
func exclusiveLimitConflict(dir *os.File, parents []qgroupID) (QuotaConflict, error) {
	for _, group := range parents {
		isLimited, err := hasQgroupLimit(dir, exclusiveLimit, group, group)
		if err != nil {
			return QuotaConflict{}, err
		}
		if isLimited {
			reason := "its quota group " + group.String() + " limits its exclusive size, which Linux before 6.9 miscounts"
			return QuotaConflict{Reason: reason, Removable: removable(group)}, nil
		}
	}
	return QuotaConflict{}, nil
}

// inheritanceConflict applies the kernel's conditions for a snapshot to join the group of its source without a rescan.
func inheritanceConflict(dir *os.File, parents []qgroupID) (conflict QuotaConflict, err error) {
	if len(parents) > 1 {
		return QuotaConflict{Reason: "it is in more than one quota group", Removable: removable(parents...)}, nil
	}
	group := parents[0]
	k := fstree.Key{Kind: fstree.TypeQgroupInfo, Offset: uint64(group)}
	err = quotaItems(dir, k, k, func(_ fstree.Key, fields [4]uint64) {
		if referenced, exclusive := fields[1], fields[3]; referenced != exclusive {
			conflict.Reason = "its quota group " + group.String() + " shares data with subvolumes outside the group"
			conflict.Removable = removable(group)
		}
	})
	return conflict, err
}
