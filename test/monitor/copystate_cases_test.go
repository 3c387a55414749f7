package monitor

import (
	"maps"
	"slices"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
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
	want   copystate.State
	reason copystate.Reason
	word   string // on the pages
	hint   string // in the status of nas-b

	endangersShare bool // although the state is no problem
	warnsHolder    bool // likewise
}

var copyStateCases = map[string]copyStateCase{
	"current": {kinds: everyKind, want: copystate.Current, word: "Up to date"},
	"paused": {
		kinds: everyKind, want: copystate.Paused, reason: copystate.ReasonDisabled, word: "Paused", hint: "btrmesh policy enable ",
		change: (*oneCopy).pause,
	},
	"away": {
		kinds: []placeKind{onDisk, inVault}, change: (*oneCopy).unplug, want: copystate.Away, reason: copystate.ReasonUnplugged, word: "Away",
	},
	"service off on the holder": {
		kinds: []placeKind{onNAS}, want: copystate.Paused, reason: copystate.ReasonHolderOff, word: "Paused",
		change: func(c *oneCopy) { c.b.SwitchService(false) }, hint: "btrmesh service on", warnsHolder: true,
	},
	"late": {
		kinds: []placeKind{onNAS}, want: copystate.Late, reason: copystate.ReasonSourceOff, word: "Late",
		hint:   "on nas-a: sudo btrmesh service on",
		change: func(c *oneCopy) { c.a.SwitchService(false); time.Sleep(4 * time.Minute) },
	},
	"overdue": {
		kinds: []placeKind{onDisk, inVault}, want: copystate.Late, reason: copystate.ReasonOverdue, word: "Late",
		change: func(c *oneCopy) { c.unplug(); time.Sleep(time.Minute); c.a.Cluster.Advance(2 * time.Hour) },
	},
	"dead source": {
		kinds: []placeKind{onNAS}, want: copystate.Late, reason: copystate.ReasonSourceOffline, word: "Late",
		hint:   "btrmesh failover --all --from nas-a",
		change: func(c *oneCopy) { c.halt(c.a); time.Sleep(4 * time.Minute) },
	},
	"full": {
		kinds: inPools, change: (*oneCopy).fill, want: copystate.Refused, reason: copystate.ReasonNoSpace, word: "Refused",
		hint: "btrmesh space",
	},
	"full and unplugged": {
		kinds: []placeKind{onDisk}, change: func(c *oneCopy) { c.fill(); c.unplug() },
		want: copystate.Refused, reason: copystate.ReasonNoSpace, word: "Refused",
	},
	"over quota": {
		kinds: []placeKind{onNAS}, want: copystate.Refused, reason: copystate.ReasonQuota, word: "Refused",
		hint: "pool allow tank nas-a --quota ",
		change: func(c *oneCopy) {
			meshtest.Allow(c.b.T, c.b, control.AllowPool{QuotaBytes: 100 << 10})
			c.failSync()
		},
	},
	"denied": {
		kinds: []placeKind{onNAS}, want: copystate.Refused, reason: copystate.ReasonNotGranted, word: "Refused", hint: "pool allow tank nas-a",
		change: func(c *oneCopy) { meshtest.Deny(c.b.T, c.b); c.a.WantSyncFailure("photos") },
	},
	"failed": {
		kinds: everyKind, want: copystate.Failed, reason: copystate.ReasonRunFailed, word: "Failed",
		change: func(c *oneCopy) {
			c.a.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpSnapshot, Err: syscall.EIO, Every: true})
			c.failSync()
		},
	},
	"damaged": {
		kinds: []placeKind{onNAS}, want: copystate.Damaged, reason: copystate.ReasonCorrupt, word: "Damaged",
		change: func(c *oneCopy) { c.b.DamageReplica("one") },
	},
	"asleep": {
		kinds: []placeKind{onDisk}, want: copystate.Away, reason: copystate.ReasonAsleep, word: "Away",
		change: func(c *oneCopy) { c.halt(c.b) },
	},
	"silent holder": {
		kinds: []placeKind{onNAS}, want: copystate.Unknown, reason: copystate.ReasonHolderOffline, word: "Unknown",
		change: func(c *oneCopy) { c.halt(c.b) },
	},
	"removed source": {
		kinds: inPools, want: copystate.Orphaned, reason: copystate.ReasonSourceRemoved, word: "Orphaned", hint: "btrmesh recover",
		change: func(c *oneCopy) { c.halt(c.a); c.b.RemoveFromMesh(c.a) },
	},
	"first copy": {
		kinds: everyKind, want: copystate.Copying, reason: copystate.ReasonFirstCopy, word: "Copying", endangersShare: true,
		start: func(c *oneCopy) {
			c.a.Write("photos", map[string]string{"big": meshtest.Blob(1, 32<<20)})
			c.policy.Set.LimitBytesPerSecond = new(int64(100_000))
			c.protect()
		},
	},
	"promoted": {
		kinds: inPools, want: copystate.Promoted, word: "Failed over",
		change: func(c *oneCopy) { c.b.Promote("photos@nas-a") }, endangersShare: true,
	},
	"without a part": {
		kinds: everyKind, want: copystate.Incomplete, reason: copystate.ReasonMissingParts, word: "Incomplete",
		start: func(c *oneCopy) {
			c.a.NewShare("photos/raw", map[string]string{"negative": "1"})
			c.a.AddWith(control.AddTask{Share: "photos", To: c.holder.Name, Pool: c.pool, TaskSettings: c.policy.Set.Apply(task.Settings{})})
		},
	},
	"all ignored": {
		kinds: []placeKind{inVault}, want: copystate.Incomplete, reason: copystate.ReasonAllIgnored, word: "Incomplete",
		start: func(c *oneCopy) { c.policy.Set.Ignore = new("one\ntwo"); c.protect() },
	},
	"key not confirmed": {
		kinds: []placeKind{inOwnVault}, want: copystate.Uncounted, reason: copystate.ReasonKeyUnconfirmed, word: "Uncounted",
		start: func(c *oneCopy) { c.addVault(c.a.NewPlainDisk().Path, ""); c.protect() },
	},
	"erased": {
		kinds: []placeKind{onNAS}, want: copystate.Missing, word: "Missing",
		change: func(c *oneCopy) { c.a.SwitchService(false); c.b.EraseReplicas() },
	},
	"damaged vault": {
		kinds: []placeKind{inVault}, want: copystate.Damaged, reason: copystate.ReasonCorrupt, word: "Damaged",
		change: func(c *oneCopy) { c.a.SwitchService(false); c.damageVault() },
	},
}

func TestCopyState_EveryStateHasACase(t *testing.T) {
	cases := slices.Collect(maps.Values(copyStateCases))
	for _, state := range copystate.All {
		if !slices.ContainsFunc(cases, func(c copyStateCase) bool { return c.want == state }) {
			t.Errorf("no case has the state %s", state)
		}
	}
}
