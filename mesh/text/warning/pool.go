package warning

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// poolConditions reports the problems of the local pools that the kernel knows without waking
// a disk.
func (svc *Service) poolConditions(ctx context.Context) (list []control.Condition, err error) {
	u, err := state.Read(svc.Store, inventory.ReadUsage)
	if slices.ContainsFunc(svc.Pools.List(), svc.hasNewDisk) {
		svc.Pools.Decide() // its hints depend on the files that the new disk has by now
	}
	for _, v := range svc.Pools.List() {
		v, health, unread := svc.Pools.Inspect(ctx, v, func(*pools.Pool) error { return nil })
		list = append(list, svc.PoolConditions(v, u, health, unread)...)
	}
	return list, err
}

// PoolConditions reports the problems of one pool. unread is an error from reading it, or nil.
func (svc *Service) PoolConditions(v pools.View, u inventory.Usage, h btrfs.Health, unread error) []control.Condition {
	var list []control.Condition
	inUse := u.UsesPool(v.UUID)
	isMissed := !v.There.UUID.IsZero() || len(svc.Wanted) > 0 || inUse // otherwise the pool may have been retired
	expected := svc.ExpectedDisk(v, u.Tasks...)
	switch {
	case unread != nil:
		list = append(list, apiview.Condition(warncode.PoolUnreadable, phrase.Of(v.Name), hint.List{pools.KernelLog},
			"%s.", pools.Unreadable(v.Name, unread)))
	case expected.Problem != "":
		list = append(list, apiview.Condition(warncode.PoolGone, phrase.Of(v.Name), expected.Hints, "%s.", expected.Problem))
	case v.IsUnplugged() && svc.mayBeAway(v):
	case v.IsReadOnly() && (inUse || h.Aborted || h.Rescue()): // healthConditions explains these
	case v.IsReadOnly():
		list = svc.readOnlyDisk(v, u.Tasks)
	case v.Problem != "" && isMissed:
		list = append(list, apiview.Condition(warncode.PoolGone, phrase.Of(v.Name), v.Hints, "%s.", v.Problem))
	}
	list = append(list, healthConditions(v.Name, v.Path, v.Mount, inUse, h)...)
	return svc.withShortage(list, v, h)
}

// withShortage adds the deletions that make room to the warning about low space. It also gives that warning
// for a pool that has more than its reserve, but too little for a run.
func (svc *Service) withShortage(list []control.Condition, v pools.View, h btrfs.Health) []control.Condition {
	if h.ReadOnly || h.Total == 0 {
		return list
	}
	missing := svc.Space.Missing(v.Name, h.Space)
	if missing == 0 {
		return list
	}
	hints := apiview.ReliefHints(svc.Space.KnownRelief(v.UUID))
	i := slices.IndexFunc(list, func(c control.Condition) bool { return c.Code == warncode.PoolLowSpace })
	if i < 0 {
		return append(list, apiview.Condition(warncode.PoolLowSpace, phrase.Of(v.Name), hints,
			"pool %s has %s free, and needs about %s more to receive a waiting run.", v.Name, phrase.Size(h.Free), phrase.Size(missing)))
	}
	list[i].Hints = append(hints, list[i].Hints...)
	return list
}

// healthConditions converts the btrfs health of a pool to conditions. mount is the command
// that mounts it. A read-only mount is a problem only if the pool is in use.
func healthConditions(pool, path string, mount hint.Hint, inUse bool, h btrfs.Health) []control.Condition {
	mountAgain := hint.Shell("sudo umount", path).Then(mount)
	var list []control.Condition
	switch {
	case h.Aborted:
		list = append(list, apiview.Condition(warncode.PoolAborted, phrase.Of(pool), hint.List{hint.Shell("sudo dmesg | grep BTRFS"), mountAgain},
			"the kernel made pool %s read-only after an error; nothing can be written to it until it is mounted again.", pool))
	case h.Rescue():
		list = append(list, apiview.Condition(warncode.PoolRescue, phrase.Of(pool), hint.List{mountAgain},
			"pool %s is mounted with rescue options: it is read-only, and corruption is not detected.", pool))
	case h.ReadOnly && inUse:
		list = append(list, apiview.Condition(warncode.PoolReadOnly, phrase.Of(pool),
			hint.List{hint.Shell("sudo mount -o remount,rw %s", path)},
			"pool %s is mounted read-only: nothing can be received into it or sent from it.", pool))
	}
	for _, d := range h.Devices {
		disk := fmt.Sprintf("%s disk %d", pool, d.ID)
		if d.Missing {
			replace := hint.Shell("sudo btrfs replace start -B %s /dev/NEW-DISK %s", fmt.Sprint(d.ID), path)
			list = append(list, apiview.Condition(warncode.PoolDeviceMissing, phrase.Of(disk), hint.List{
				mountAgain.Then(hint.Shell("sudo btrfs scrub start", path)).Intro("when it is connected again"),
				replace.Then(convertAll(path, h.Space)).Intro("if it has failed"),
			}, "disk %d of pool %s is missing: if another one fails, data is lost.", d.ID, pool))
		}
		if d.Errors() {
			list = append(list, apiview.Condition(warncode.PoolDeviceError, phrase.Of(disk), hint.List{
				hint.Shell("sudo btrfs scrub start %s", path), hint.Shell("sudo btrfs device stats -z %s", path).Intro("once it is repaired"),
			}, "disk %d of pool %s (%s) counted errors: %s.", d.ID, pool, d.Path, counted(d)))
		}
	}
	if slices.Contains(h.Options, "nobarrier") {
		list = append(list, apiview.Condition(warncode.PoolNobarrier, phrase.Of(pool),
			hint.List{hint.Shell("sudo mount -o remount,barrier %s", path)},
			"pool %s is mounted with nobarrier: a power cut can destroy it.", pool))
	}
	if len(h.Imported) > 0 {
		list = append(list, importedCondition(pool, h.Imported))
	}
	if inUse && h.Quotas != btrfs.QuotasValid {
		list = append(list, quotaCondition(pool, path, h))
	}
	return append(list, spaceConditions(pool, path, h)...)
}

// importedCondition reports replicas that Rockstor has mounted as shares. Once they are unmounted,
// the sweep at the next start converts them to a form that Rockstor ignores.
func importedCondition(pool string, mounts []string) control.Condition {
	return apiview.Condition(warncode.PoolReplicaImported, phrase.Of(pool),
		hint.List{hint.Shell("sudo umount", mounts...).Then(hint.RestartDaemon)},
		"a replica in pool %s is mounted as a share. Do not delete it or its snapshots in Rockstor, "+
			"which may delete one of your subvolumes instead.", pool)
}

// quotaCondition reports inconsistent quotas. Without limits, only figures are affected.
func quotaCondition(pool, path string, h btrfs.Health) control.Condition {
	level := control.Note
	if h.Quotas == btrfs.QuotasUnenforced {
		level = control.Degraded
	}
	return apiview.ConditionAt(level, warncode.PoolQuotasInconsistent, phrase.Of(pool), pools.QuotaHints(path, h.SuspectGroups),
		"%s.", pools.QuotaProblem(pool, h.Quotas))
}

// spaceConditions reports low space, a paused balance and mixed RAID profiles in a writable
// pool.
func spaceConditions(pool, path string, h btrfs.Health) []control.Condition {
	if h.ReadOnly {
		return nil
	}
	var list []control.Condition
	switch least := pools.Reserve(h.Space); {
	case h.Free == 0 && h.Data > least:
		list = append(list, apiview.ConditionAt(control.Critical, warncode.PoolLowSpace, phrase.Of(pool), hint.List{
			hint.Shell("sudo btrfs balance start -dusage=60 %s", path).Intro("delete some files or snapshots, wait for a minute, then"),
			hint.Shell("sudo btrfs device add DEVICE %s", path).Intro("if that finds no space, add any disk until it is done, and remove it again"),
		},
			"pool %s is out of metadata space, although %s are free for data.", pool, phrase.Size(h.Data)))
	case h.Free < least:
		list = append(list, apiview.Condition(warncode.PoolLowSpace, phrase.Of(pool),
			hint.List{hint.Shell("sudo btrfs filesystem usage %s", path)},
			"pool %s has %s free; nothing is received into its last %s.", pool, phrase.Size(h.Free), phrase.Size(least)))
	}
	if h.BalancePaused {
		return append(list, apiview.Condition(warncode.PoolBalancePaused, phrase.Of(pool),
			hint.List{hint.Shell("sudo btrfs balance resume %s", path)}, "a balance of pool %s is paused.", pool))
	}
	if slices.ContainsFunc(h.Devices, func(d btrfs.Device) bool { return d.Missing }) {
		return list // a balance needs all disks
	}
	return append(list, profileConditions(pool, path, h)...)
}

// counted formats the non-zero error counters of a device.
func counted(d btrfs.Device) string {
	var parts []string
	for _, c := range []struct {
		count uint64
		of    string
	}{{d.Write, "write"}, {d.Read, "read"}, {d.Flush, "flush"}, {d.Corruption, "corruption"}, {d.Generation, "generation"}} {
		if c.count > 0 {
			parts = append(parts, fmt.Sprintf("%s %d", c.of, c.count))
		}
	}
	return strings.Join(parts, ", ")
}
