package monitor

import (
	"maps"
	"slices"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

var (
	everyKind = []placeKind{onNAS, onDisk, inVault}
	inPools   = []placeKind{onNAS, onDisk}
)

// copyStateCase puts a copy into a state.
type copyStateCase struct {
	kinds  []placeKind
	start  func(*oneCopy) // nil means protect
	change func(*oneCopy) // may be nil
	want   control.CopyState
	reason control.CopyReason
	word   string // on the pages
	hint   string // in the status of nas-b

	endangersShare bool // although the state is no problem
}

var copyStateCases = map[string]copyStateCase{
	"current": {kinds: everyKind, want: control.CopyCurrent, word: "Up to date"},
	"paused": {
		kinds: everyKind, want: control.CopyPaused, reason: control.ReasonDisabled, word: "Paused", hint: "btrmesh policy enable ",
		change: (*oneCopy).pause,
	},
	"away": {
		kinds: []placeKind{onDisk, inVault}, change: (*oneCopy).unplug, want: control.CopyAway, reason: control.ReasonUnplugged, word: "Away",
	},
	"late": {
		kinds: []placeKind{onNAS}, want: control.CopyLate, reason: control.ReasonSourceOff, word: "Late",
		hint:   "on nas-a: sudo btrmesh service on",
		change: func(c *oneCopy) { c.a.SwitchService(false); time.Sleep(4 * time.Minute) },
	},
	"overdue": {
		kinds: []placeKind{onDisk, inVault}, want: control.CopyLate, reason: control.ReasonOverdue, word: "Late",
		change: func(c *oneCopy) { c.unplug(); time.Sleep(time.Minute); c.a.Cluster.Advance(2 * time.Hour) },
	},
	"dead source": {
		kinds: []placeKind{onNAS}, want: control.CopyLate, reason: control.ReasonSourceOffline, word: "Late",
		hint:   "btrmesh failover --all --from nas-a",
		change: func(c *oneCopy) { c.halt(c.a); time.Sleep(4 * time.Minute) },
	},
	"full": {
		kinds: inPools, change: (*oneCopy).fill, want: control.CopyRefused, reason: control.ReasonNoSpace, word: "Refused",
		hint: "btrmesh space",
	},
	"full and unplugged": {
		kinds: []placeKind{onDisk}, change: func(c *oneCopy) { c.fill(); c.unplug() },
		want: control.CopyRefused, reason: control.ReasonNoSpace, word: "Refused",
	},
	"over quota": {
		kinds: []placeKind{onNAS}, want: control.CopyRefused, reason: control.ReasonQuota, word: "Refused",
		hint: "pool allow tank nas-a --quota ",
		change: func(c *oneCopy) {
			meshtest.Allow(c.b.T, c.b, control.AllowPool{QuotaBytes: 100 << 10})
			c.failSync()
		},
	},
	"denied": {
		kinds: []placeKind{onNAS}, want: control.CopyRefused, reason: control.ReasonNotGranted, word: "Refused", hint: "pool allow tank nas-a",
		change: func(c *oneCopy) { meshtest.Deny(c.b.T, c.b); c.a.WantSyncFailure("photos") },
	},
	"failed": {
		kinds: everyKind, want: control.CopyFailed, reason: control.ReasonRunFailed, word: "Failed",
		change: func(c *oneCopy) {
			c.a.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpSnapshot, Err: syscall.EIO, Every: true})
			c.failSync()
		},
	},
	"damaged": {
		kinds: []placeKind{onNAS}, want: control.CopyDamaged, reason: control.ReasonCorrupt, word: "Damaged",
		change: func(c *oneCopy) { c.b.DamageReplica("one") },
	},
	"asleep": {
		kinds: []placeKind{onDisk}, want: control.CopyAway, reason: control.ReasonAsleep, word: "Away",
		change: func(c *oneCopy) { c.halt(c.b) },
	},
	"silent holder": {
		kinds: []placeKind{onNAS}, want: control.CopyUnknown, reason: control.ReasonHolderOffline, word: "Unknown",
		change: func(c *oneCopy) { c.halt(c.b) },
	},
	"removed source": {
		kinds: inPools, want: control.CopyOrphaned, reason: control.ReasonSourceRemoved, word: "Orphaned", hint: "btrmesh recover",
		change: func(c *oneCopy) { c.halt(c.a); c.b.RemoveFromMesh(c.a) },
	},
	"first copy": {
		kinds: everyKind, want: control.CopyCopying, reason: control.ReasonFirstCopy, word: "Copying", endangersShare: true,
		start: func(c *oneCopy) {
			c.a.Write("photos", map[string]string{"big": meshtest.Blob(1, 32<<20)})
			c.policy.Set.LimitBytesPerSecond = new(int64(100_000))
			c.protect()
		},
	},
	"promoted": {
		kinds: inPools, want: control.CopyPromoted, word: "Failed over",
		change: func(c *oneCopy) { c.b.Promote("photos@nas-a") }, endangersShare: true,
	},
	"without a part": {
		kinds: everyKind, want: control.CopyIncomplete, reason: control.ReasonMissingParts, word: "Incomplete",
		start: func(c *oneCopy) {
			c.a.NewShare("photos/raw", map[string]string{"negative": "1"})
			c.a.AddWith(control.AddTask{Share: "photos", To: c.holder.Name, Pool: c.pool, TaskSettings: c.policy.Set.Apply(task.Settings{})})
		},
	},
	"all ignored": {
		kinds: []placeKind{inVault}, want: control.CopyIncomplete, reason: control.ReasonAllIgnored, word: "Incomplete",
		start: func(c *oneCopy) { c.policy.Set.Ignore = new("one\ntwo"); c.protect() },
	},
	"key not confirmed": {
		kinds: []placeKind{inOwnVault}, want: control.CopyUncounted, reason: control.ReasonKeyUnconfirmed, word: "Uncounted",
		start: func(c *oneCopy) { c.addVault(c.a.NewPlainDisk().Path, ""); c.protect() },
	},
	"erased": {
		kinds: []placeKind{onNAS}, want: control.CopyMissing, word: "Missing",
		change: func(c *oneCopy) { c.a.SwitchService(false); c.b.EraseReplicas() },
	},
	"damaged vault": {
		kinds: []placeKind{inVault}, want: control.CopyDamaged, reason: control.ReasonCorrupt, word: "Damaged",
		change: func(c *oneCopy) { c.a.SwitchService(false); c.damageVault() },
	},
}

func TestCopyState_EveryStateHasACase(t *testing.T) {
	cases := slices.Collect(maps.Values(copyStateCases))
	for _, state := range control.CopyStates {
		if !slices.ContainsFunc(cases, func(c copyStateCase) bool { return c.want == state }) {
			t.Errorf("no case has the state %s", state)
		}
	}
}
