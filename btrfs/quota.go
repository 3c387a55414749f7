package btrfs

import (
	"errors"
	"io/fs"
	"math"
	"os"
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
	isLimited, err := hasQgroupLimit(dir, 0, math.MaxUint64)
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

// hasQgroupLimit reports whether any quota group from first to last has a limit.
func hasQgroupLimit(dir *os.File, first, last qgroupID) (isLimited bool, err error) {
	const maxReferenced, maxExclusive = 1 << 0, 1 << 1 // BTRFS_QGROUP_LIMIT_*
	lowest := fstree.Key{Kind: typeQgroupLimit, Offset: uint64(first)}
	highest := fstree.Key{Kind: typeQgroupLimit, Offset: uint64(last)}
	err = quotaItems(dir, lowest, highest, func(_ fstree.Key, fields [4]uint64) {
		isLimited = isLimited || fields[0]&(maxReferenced|maxExclusive) != 0
	})
	return isLimited, err
}

// QuotaConflict explains why the kernel cannot keep quota figures valid when share is snapshotted.
// It returns "" if the kernel can.
func (p *Pool) QuotaConflict(share Share) (reason string, err error) {
	defer sys.WrapError("read quota groups of", share.Name, &err)
	parents, err := parentQgroups(p.dir, share.ID)
	switch {
	case err != nil || len(parents) == 0:
		return "", err
	case len(parents) > 1:
		return "it is in more than one quota group", nil
	case !kernelAccountsForSnapshots():
		return "it is in quota group " + parents[0].String() + " and Linux is older than 6.9", nil
	}
	k := fstree.Key{Kind: fstree.TypeQgroupInfo, Offset: uint64(parents[0])}
	err = quotaItems(p.dir, k, k, func(_ fstree.Key, fields [4]uint64) {
		if referenced, exclusive := fields[1], fields[3]; referenced != exclusive {
			reason = "its quota group " + parents[0].String() + " shares data with subvolumes outside the group"
		}
	})
	return reason, err
}
