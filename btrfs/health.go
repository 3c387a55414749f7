package btrfs

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/sys"
)

// Health is the state of a pool as reported by btrfs.
type Health struct {
	Space
	Devices       []Device
	Aborted       bool     // the kernel disabled writes after an error; the pool must be mounted again
	BalancePaused bool     // a balance is waiting to be resumed
	Options       []string // mount options as listed by the kernel
	Quotas        QuotaHealth
	SuspectGroups []string // if quotas are inconsistent: the higher groups that can be the cause, except Rockstor's
	Imported      []string // mount points of subvolumes in .btrmesh that Rockstor took for shares

	BalanceRunning bool
}

// Device is one disk of a pool. Its error counters persist across reboots until they are reset.
type Device struct {
	ID         uint64
	Path       string
	Missing    bool   // the pool was mounted without it
	Write      uint64 // failed writes
	Read       uint64 // failed reads
	Flush      uint64 // failed flushes
	Corruption uint64 // bad checksums
	Generation uint64 // stale blocks
}

// Errors reports whether any error counter is nonzero.
func (d Device) Errors() bool { return d.Write|d.Read|d.Flush|d.Corruption|d.Generation != 0 }

// Health returns the state of the pool without waiting for disk I/O.
//
// It detects an abort by syncing a read-only pool, which is otherwise a successful no-op. Rescue
// mounts always fail that sync and are never reported as aborted.
func (p *Pool) Health() (Health, error) {
	h, err := healthOf(p.dir, p.sysfsDir())
	return h, sys.Fail("read health of pool", p.path, err)
}

func healthOf(dir *os.File, sysfsDir string) (h Health, err error) {
	if h.Space, err = readSpace(dir, sysfsDir); err != nil {
		return h, err
	}
	if h.Devices, err = healthOfDevices(dir, sysfsDir); err != nil {
		return h, err
	}
	operation, err := os.ReadFile(sysfsDir + "/exclusive_operation")
	if err != nil {
		return h, err
	}
	h.BalancePaused = string(operation) == "balance paused\n"
	h.BalanceRunning = string(operation) == "balance\n"
	mount, err := mountUnder(dir)
	if err != nil {
		return h, err
	}
	if h.Imported, err = importedMounts(mount); err != nil {
		return h, err
	}
	h.Options = strings.Split(mount.VFSOptions, ",")
	h.Aborted = h.ReadOnly && !h.Rescue() && errors.Is(Sync(dir), unix.EROFS)
	if h.ReadOnly {
		return h, nil
	}
	if h.Quotas, err = quotaHealthOf(dir, sysfsDir); err != nil || h.Quotas == QuotasValid {
		return h, err
	}
	h.SuspectGroups, err = suspectQgroups(dir)
	return h, err
}

// Rescue reports whether the pool is mounted with a rescue= option for data recovery.
func (h Health) Rescue() bool { return strings.Contains(strings.Join(h.Options, ","), "rescue=") }

// HasChecksums reports whether new files get checksums of their data. The kernel lists nodatasum for nodatacow too.
func (h Health) HasChecksums() bool { return !slices.Contains(h.Options, "nodatasum") }

// devStats is struct btrfs_ioctl_get_dev_stats.
type devStats struct {
	id, items, flags uint64
	values           [5]uint64
	_                [121]uint64
}

var _ = [1]struct{}{}[unsafe.Sizeof(devStats{})-1032]

// healthOfDevices returns the devices and their error counters. It detects missing devices through
// sysfs, because the path that the ioctl reports for them varies between kernels.
func healthOfDevices(dir *os.File, sysfsDir string) ([]Device, error) {
	devices, err := readDevices(dir)
	if err != nil {
		return nil, err
	}
	list := make([]Device, 0, len(devices))
	for _, d := range devices {
		stats := devStats{id: d.id}
		stats.items = uint64(len(stats.values))
		if err := sys.Ioctl(dir, sys.IocGetDevStats, unsafe.Pointer(&stats)); err != nil {
			return nil, fmt.Errorf("error counters of device %d: %w", d.id, err)
		}
		missing, err := os.ReadFile(fmt.Sprintf("%s/devinfo/%d/missing", sysfsDir, d.id))
		if err != nil {
			return nil, err
		}
		v := stats.values
		list = append(list, Device{
			ID: d.id, Path: unix.ByteSliceToString(d.path[:]), Missing: string(missing) == "1\n",
			Write: v[0], Read: v[1], Flush: v[2], Corruption: v[3], Generation: v[4],
		})
	}
	return list, nil
}
