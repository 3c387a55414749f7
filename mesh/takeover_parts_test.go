package mesh

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

// standIn fails over to b while a is off, calls work, and starts a again.
func standIn(a, b *member, work func()) {
	a.t.Helper()
	a.crash()
	b.succeeds(b.tryFailover(a))
	work()
	a.start()
	time.Sleep(6 * time.Minute)
}

func TestFailback_PlaceholderNeverReplacesData(t *testing.T) {
	for _, way := range []string{"empty", "protected meanwhile", "with files"} {
		t.Run(way, func(t *testing.T) {
			withUncheckedCluster(t, 2, func(f *cluster) {
				a, b := f.nodes[0], f.nodes[1]
				pairNodes(a, b)
				a.newShare("photos", map[string]string{"one": "good"})
				a.newShare("photos/raw", map[string]string{"two": "only copy"})
				a.protect(control.SetPolicy{Exclude: []string{"photos/raw"}})
				standIn(a, b, func() { b.write("photos", map[string]string{"one": "away"}) })
				req := control.TakeOver{Shares: []string{"photos"}, From: b.name}
				if way == "with files" {
					b.write("photos/raw", map[string]string{"three": "away"})
				}
				b.handOverAll(a)
				switch way {
				case "protected meanwhile":
					a.addWith(control.AddTask{Share: "photos/raw", To: b.name, TaskSettings: control.TaskSettings{EverySeconds: 300}})
					time.Sleep(time.Minute)
				case "with files":
					a.wantRefusal(a.tryFailback(b), control.CodePartMissing)
					a.wantFile("photos", "one", "good")
					req.AllowMissing = true
				}

				var done control.ShareOperation
				a.check(a.Failback(a.ctx(), req, lastOf(&done)))
				warnings := fmt.Sprint(a.succeeds(done).Shares[0].Warnings)
				if strings.Contains(warnings, "replica restore photos/raw@nas-b") != req.AllowMissing {
					a.t.Errorf("the warnings are %s", warnings)
				}
				a.wantFile("photos", "one", "away")
				a.wantExactly("photos/raw", map[string]string{"two": "only copy"})
				time.Sleep(11 * time.Minute)
				b.wantQuiet()
				for _, warning := range a.overview().Warnings {
					if warning.Code != "share.left_out" { // the note about the exclusion
						a.t.Errorf("nas-a reports %+v", warning)
					}
				}
				if way != "protected meanwhile" {
					a.wantTasks("photos-nas-b")
				}
			})
		})
	}
}

func TestFailback_ReturnsAPartThatWasMadeAgain(t *testing.T) {
	withQuickStart(t, func(_ *cluster, a, b *member) {
		standIn(a, b, func() {
			b.deleteShares("photos/raw")
			b.newShare("photos/raw", map[string]string{"three": "away"})
		})
		b.handOverAll(a)
		a.succeeds(a.tryFailback(b))
		a.wantExactly("photos/raw", map[string]string{"three": "away"})
	})
}

// failEveryReceive makes m fail each run after the sender has sent all of it.
func (m *member) failEveryReceive() {
	m.fake.Inject(btrfstest.Fault{Op: btrfstest.OpReceive, Err: syscall.EPERM, Every: true, Bytes: 1})
}

func (m *member) wantReason(o control.ShareOperation, reason error) {
	m.t.Helper()
	if o.Error == nil || !strings.Contains(o.Error.Text(), reason.Error()) {
		m.t.Errorf("the %s ended with %+v, want the reason %q", o.Kind, o.Error, reason)
	}
}

func TestFailback_ReportsWhyTheLastChangesDoNotArrive(t *testing.T) {
	withQuickStart(t, func(_ *cluster, a, b *member) {
		standIn(a, b, func() { b.write("photos", map[string]string{"one": "away"}) })
		b.handOverAll(a)
		a.failEveryReceive()
		a.wantReason(a.tryFailback(b), syscall.EPERM)
	})
}

func TestRollback_ReportsWhyASnapshotDoesNotArrive(t *testing.T) {
	withProtectedTree(t, func(_ *cluster, a, _ *member) {
		good := spoilTree(a)
		for range 4 {
			a.write("photos", map[string]string{"later": time.Now().String()})
			time.Sleep(6 * time.Minute)
		}
		a.failEveryReceive()
		a.wantReason(a.tryRollback(control.Rollback{Shares: []string{"photos"}, To: good}), syscall.EPERM)
	})
}

func TestFailback_OfAnAttackedShareDoesNotCountAsARollback(t *testing.T) {
	withQuickStart(t, func(_ *cluster, a, b *member) {
		a.write("docs", numberedFiles(0, 50, "good"))
		time.Sleep(6 * time.Minute)
		standIn(a, b, func() { b.write("docs", numberedFiles(0, 50, "encrypted")) })
		b.handOverAll(a)
		a.succeeds(a.tryFailback(b))
		time.Sleep(time.Minute)
		if warnings := fmt.Sprint(a.overview().Warnings); strings.Contains(warnings, "since been rolled back") {
			a.t.Errorf("status calls the attack reversed: %s", warnings)
		}
		a.succeeds(a.tryRollback(control.Rollback{BeforeAlarm: true}))
		a.wantFile("docs", "7", "good")
	})
}

func TestHandover_RepeatedLeavesAnExcludedPartOut(t *testing.T) {
	policies := map[string]control.SetPolicy{
		"all shares":  {Exclude: []string{"photos/raw"}},
		"named share": {Shares: []string{"photos"}, Exclude: []string{"photos/raw"}},
	}
	for name, policy := range policies {
		t.Run(name, func(t *testing.T) {
			withUncheckedCluster(t, 2, func(f *cluster) {
				a, b := f.nodes[0], f.nodes[1]
				pairNodes(a, b)
				a.newShare("photos", map[string]string{"one": "good"})
				a.newShare("photos/raw", map[string]string{"two": "private"})
				a.newShare("photos/raw/2026", map[string]string{"three": "private"})
				a.protect(policy)
				a.handOverAll(b)
				time.Sleep(11 * time.Minute)
				a.handOverAll(b)
				if tasks := a.overview().Send; len(tasks) != 1 {
					a.t.Errorf("nas-a has %d tasks, want only that of photos", len(tasks))
				}
			})
		})
	}
}
