package restore

import (
	"fmt"
	"io/fs"
	"strings"
	"sync"
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/state/task"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

const year = 365 * 24 * time.Hour

func wantNewestFile(m *meshtest.Member, path, at, want string) {
	m.T.Helper()
	if got, err := m.RestoredFile(fileapi.RestoreFile{Path: path, At: at}); err != nil || got != want {
		m.T.Errorf("%s: %s at %q contains %q, %v; want %q", m.Name, path, at, got, err, want)
	}
}

func TestRestoreTask_UsesUnsentSnapshot(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		b.Halt()
		a.Write("photos", map[string]string{"work": "unsent"})
		_, err := a.CreateSnapshot(a.Ctx(), control.CreateSnapshot{Share: "photos"})
		a.Check(err)
		a.Fake.HideShare("photos")
		a.Check(a.RestoreAs(control.RestoreShare{Share: task, As: "offline"}))
		a.WantFile("offline", "work", "unsent")

		b.Start()
		time.Sleep(time.Minute)
		a.WantFirstHint("sudo btrmesh restore photos-nas-b --as photos")
		a.Check(a.RestoreAs(control.RestoreShare{Share: task, As: "photos"}))
		a.WantFile("photos", "work", "unsent")
	})
}

//test:full
func TestRestoreTask_UsesNewestOfAllTargetsWhateverTheClock(t *testing.T) {
	for name, skew := range map[string]time.Duration{"steady": 0, "ahead": 16 * year, "behind": -16 * year} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithTwoTargets(t, func(f *meshtest.Cluster, a, b, c *meshtest.Member) {
				a.Halt()
				a.SetSkew(max(skew, 0))
				a.Start()
				meshtest.SmallShare(a)
				behind := a.Add("photos", b, meshtest.Daily)
				ahead := a.Add("photos", c, meshtest.Daily)
				time.Sleep(10 * time.Second)
				a.Halt()
				a.SetSkew(min(skew, 0))
				b.Halt()
				a.Start()
				a.Write("photos", map[string]string{"one": "newest"})
				time.Sleep(time.Minute)
				a.Trigger(ahead, false)
				a.ReplaceDisk()
				b.Start()
				time.Sleep(time.Minute)
				wantNewestFile(a, "photos/one", "", "newest")
				wantNewestFile(a, "photos/one", "latest", "newest")

				c.Halt()
				err := a.RestoreAs(control.RestoreShare{Share: behind, As: "stale"})
				meshtest.WantError(f.T, err, "restore_incomplete", "nas-c", "a newer one may exist")
				a.WantFile("stale", "one", "1")
				c.Start()
				time.Sleep(time.Minute)
				a.Check(a.RestoreAs(control.RestoreShare{Share: behind, As: "photos"}))
				a.WantFile("photos", "one", "newest")
				time.Sleep(time.Minute)
			})
		})
	}
}

//test:full
func TestRestoreReplica_NamesNewerCopyElsewhere(t *testing.T) {
	for name, isRemoved := range map[string]bool{"source offline": false, "source removed": true} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithTwoTargets(t, func(f *meshtest.Cluster, a, b, c *meshtest.Member) {
				meshtest.SmallShare(a)
				behind := a.Add("photos", b, meshtest.Daily)
				ahead := a.Add("photos", c, meshtest.Daily)
				time.Sleep(10 * time.Second)
				meshtest.DisableTask(a, behind)
				a.SetClock(-meshtest.TenYears)
				a.Write("photos", map[string]string{"one": "newest"})
				a.Trigger(ahead, false)
				time.Sleep(time.Minute)
				a.Halt()
				if isRemoved {
					_, err := b.RemoveAppliance(b.Ctx(), control.RemoveAppliance{Appliance: a.Name})
					b.Check(err)
				}
				time.Sleep(time.Minute)

				for holder, isBehind := range map[*meshtest.Member]bool{b: true, c: false} {
					done, err := holder.TryRestore(control.RestoreShare{Share: "photos@nas-a", As: "restored"})
					holder.Check(err)
					if strings.Contains(done.Warning, "has a newer snapshot") != isBehind {
						f.T.Errorf("%s warns %q; want a newer snapshot named: %t", holder.Name, done.Warning, isBehind)
					}
				}
			})
		})
	}
}

//test:full
func TestRestoreTask_UsesRelayedCopy(t *testing.T) {
	meshtest.WithRelay(t, func(_ *meshtest.Cluster, a, b, _, _ *meshtest.Member) {
		b.Halt()
		a.ReplaceDisk()
		time.Sleep(time.Minute)
		wantNewestFile(a, "photos/one", "", "1")
		a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-nas-b", As: "photos"}))
		a.WantFile("photos", "one", "1")
	})
}

//test:full
func TestRecover_UsesRelayedCopyOnlyOnceAuthorised(t *testing.T) {
	meshtest.WithRelay(t, func(f *meshtest.Cluster, a, b, c, d *meshtest.Member) {
		if plan, err := d.RecoveryPlan(d.Ctx(), control.Recover{}); err != nil || len(plan.Shares) > 0 {
			f.T.Fatalf("without authorisation: %+v, %v", plan, err)
		}
		a.Halt()
		b.Halt()
		time.Sleep(time.Minute)
		c.Replace("nas-b", d)
		time.Sleep(time.Minute)
		plan, err := d.RecoveryPlan(d.Ctx(), control.Recover{})
		if err != nil || len(plan.Shares) > 0 || !strings.Contains(fmt.Sprint(plan.Warnings), "appliance replace nas-a nas-d") {
			f.T.Fatalf("while the share is another member's: %+v, %v", plan, err)
		}
		c.Replace("nas-a", d)
		d.Check(d.RecoverAll())
		d.WantFile("photos", "one", "1")
		d.Write("photos", map[string]string{"one": "continued"})
		time.Sleep(2 * time.Minute)
		c.WantFile(c.NewestPath("photos@nas-a@nas-d"), "one", "continued")
	})
}

//test:full
func TestRecover_UsesRelayedCopyOfSurvivingRelay(t *testing.T) {
	meshtest.WithRelay(t, func(_ *meshtest.Cluster, a, b, c, d *meshtest.Member) {
		a.Halt()
		b.EraseReplicas()
		b.Halt()
		time.Sleep(time.Minute)
		c.Replace("nas-a", d)
		b.Start()
		time.Sleep(time.Minute)
		d.Check(d.RecoverAll())
		d.WantFile("photos", "one", "1")
		d.Check(d.RecoverAll())
	})
}

//test:full
func TestRecover_ReportsNewerSnapshotOfLateHolder(t *testing.T) {
	meshtest.SkipIfRace(t)
	withLostSource(t, func(f *meshtest.Cluster, b, c, d *meshtest.Member) {
		c.Halt()
		time.Sleep(time.Minute)
		b.Replace("nas-a", d)
		meshtest.WantError(f.T, d.RecoverAll(), "restore_incomplete", "nas-c")
		d.WantFile("photos", "diary", "1")
		time.Sleep(time.Hour)

		c.Start()
		time.Sleep(time.Minute)
		c.Replace("nas-a", d)
		newest := c.Committed(d, "photos")
		name := newest[len(newest)-1].Dir
		plan, err := d.RecoveryPlan(d.Ctx(), control.Recover{})
		d.Check(err)
		shown := strings.Join(phrase.Strings(say.Style{}.Recovery(plan)), "\n")
		if !strings.Contains(shown, "--at "+name+" --as photos-"+name) || strings.Contains(shown, "photos: already in") {
			f.T.Errorf("the plan does not report %s:\n%s", name, shown)
		}
		d.Check(d.RecoverAll())
		time.Sleep(time.Hour)
		d.Check(d.RestoreAs(control.RestoreShare{Share: "photos-nas-c", At: name, As: "photos-" + name}))
		d.WantFile("photos-"+name, "diary", "2")
	})
}

//test:full
func TestRecover_NamesUnreadPool(t *testing.T) {
	withLostSource(t, func(f *meshtest.Cluster, b, _, d *meshtest.Member) {
		b.Replace("nas-a", d)
		b.Volume.Unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		plan, err := d.RecoveryPlan(d.Ctx(), control.Recover{})
		if err != nil || !strings.Contains(fmt.Sprint(plan.Warnings), "nas-b:tank") {
			f.T.Errorf("plan %+v, %v", plan, err)
		}
		meshtest.WantError(f.T, d.RecoverAll(), "restore_incomplete", "nas-b:tank")
	})
}

//test:full
func TestRecover_RestoresEveryShareOfALongList(t *testing.T) {
	const shares = 40
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(b, c)
		time.Sleep(10 * time.Second)
		var patterns []string
		for i := range 100 {
			patterns = append(patterns, fmt.Sprint(strings.Repeat("x", 244), i, "*"))
		}
		for i := range shares {
			a.NewShare(fmt.Sprint("share", i), map[string]string{"number": fmt.Sprint(i)})
		}
		_, err := a.AddPolicy(a.Ctx(), control.SetPolicy{
			Name: "everything", All: true, Exclude: patterns, To: []string{"nas-b"}, Set: task.Patch{EverySeconds: new(int64(meshtest.Daily))},
		})
		a.Check(err)
		time.Sleep(2 * time.Minute)
		a.Halt()
		time.Sleep(time.Minute)
		b.Replace("nas-a", c)
		c.Check(c.RecoverAll())
		for i := range shares {
			c.WantFile(fmt.Sprint("share", i), "number", fmt.Sprint(i))
		}
		f.Advance(5 * time.Minute)
		if enabled, err := c.Tasks(c.Ctx(), control.TasksRequest{Enabled: true}); err != nil || len(enabled) != shares {
			f.T.Errorf("%d tasks are enabled, %v", len(enabled), err)
		}
	})
}

//test:full
func TestRecover_WholePolicySendsOtherSharesOnlyAfterTrust(t *testing.T) {
	withLostSource(t, func(f *meshtest.Cluster, b, c, d *meshtest.Member) {
		d.NewShare("private", map[string]string{"secret": "1"})
		d.NewShare("music", map[string]string{"mine": "1"})
		b.Replace("nas-a", d)
		c.Replace("nas-a", d)
		plan, err := d.RecoveryPlan(d.Ctx(), control.Recover{})
		d.Check(err)
		shown := strings.Join(phrase.Strings(say.Style{}.Recovery(plan)), "\n")
		if !strings.Contains(shown, "everything: copy all to 2 other appliances") {
			f.T.Errorf("the plan does not show the policy:\n%s", shown)
		}
		meshtest.WantCode(f.T, d.RecoverAll(), problem.CodeRunFailed)
		f.Advance(5 * time.Minute)
		d.WantTasks("")

		d.Check(d.Fake.RenameShare("music", "own-music"))
		d.Check(d.RecoverAll())
		f.Advance(5 * time.Minute)
		for _, t := range d.Overview().Send {
			if t.Share != "photos" && t.Share != "music" {
				f.T.Errorf("the share %s of this appliance is sent to %s", t.Share, t.Target)
			}
		}
		d.WantMention("sudo btrmesh appliance trust nas-")
		d.SetTrust(b, true)
		f.Advance(5 * time.Minute)
		b.WantFile(b.NewestPath("private@nas-d"), "secret", "1")
		if held := c.Committed(d, "private"); len(held) > 0 {
			f.T.Errorf("nas-c holds %d snapshots of private", len(held))
		}
	})
}

func TestRestoreTask_IsIndependentOfOtherRestoresAndTasks(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		meshtest.PairNodes(a, b)
		a.Grant(b)
		b.NewShare("return-labels", map[string]string{"owner": "b"})
		own := b.Add("return-labels", a, meshtest.Daily)
		tasks := map[string]string{}
		for _, share := range []string{"Фото", "Почта", "labels"} {
			a.NewShare(share, map[string]string{"name": share, "big": meshtest.Blob(1, 64<<10)})
			tasks[share] = a.Add(share, b, meshtest.Daily)
		}
		time.Sleep(10 * time.Second)
		a.MustDeleteSnapshots()
		b.Volume.Slow(16 << 10)
		var restores sync.WaitGroup
		for share, task := range tasks {
			restores.Go(func() {
				if err := a.RestoreAs(control.RestoreShare{Share: task, As: share + "-back"}); err != nil {
					f.T.Errorf("restore %s: %v", share, err)
				}
			})
		}
		restores.Wait()
		for share := range tasks {
			a.WantFile(share+"-back", "name", share)
		}
		time.Sleep(time.Minute)
		b.WantTasks(own)
		b.WantHolds([]string{own})
	})
}

func TestRestore_NeverReturnsKnownDamageWithSuccess(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		findDamage(b)
		a.Fake.HideShare("photos")
		a.MustDeleteSnapshots()
		time.Sleep(time.Minute)
		a.WantMention("restore photos-nas-b --as photos --skip-damaged")
		meshtest.WantError(f.T, a.RestoreAs(control.RestoreShare{Share: task, As: "photos"}),
			"snapshot_damaged", "damaged: one", "--skip-damaged")
		a.WantNoShare("photos")
		_, err := b.TryRestore(control.RestoreShare{Share: "photos@nas-a", As: "copy"})
		meshtest.WantError(f.T, err, "snapshot_damaged", "restore photos@nas-a --as copy --skip-damaged")
		_, err = b.TakeOverAs("photos@nas-a", "")
		meshtest.WantCode(f.T, err, "snapshot_damaged")
		b.WantNoShare("copy")
		b.WantNoShare("photos")
		_, err = a.RestoredFile(fileapi.RestoreFile{Path: "photos/one"})
		meshtest.WantCode(f.T, err, problem.CodeFileUnreadable)
		wantNewestFile(a, "photos/two", "", "2")

		_, err = b.TryRestore(control.RestoreShare{
			Share: "photos@nas-a", As: "copy", SkipDamaged: true,
		})
		meshtest.WantError(f.T, err, "restore_incomplete", "skipped: one")
		b.WantFile("copy", "two", "2")
		b.WantFile("copy", "one", "")
	})
}

func TestRestore_PrefersIntactCopyElsewhere(t *testing.T) {
	meshtest.PairWithTask(t, meshtest.Daily, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		a.AddToSecondPool(b)
		a.Write("photos", map[string]string{"two": "in both pools"})
		_, err := a.CreateSnapshot(a.Ctx(), control.CreateSnapshot{Share: "photos"})
		a.Check(err)
		time.Sleep(time.Minute)
		b.Volume.CorruptReads(meshtest.Overwrite("one"))
		b.VerifyOne(control.Verify{Share: "photos@nas-a:tank"})
		a.ReplaceDisk()
		for as, restore := range map[string]func() error{
			"task": func() error { return a.RestoreAs(control.RestoreShare{Share: task, As: "copy"}) },
			"replica": func() error {
				_, err := b.TryRestore(control.RestoreShare{Share: "photos@nas-a:tank", As: "copy"})
				return err
			},
		} {
			sent := b.USB.Fake.Calls(btrfstest.OpSend)
			if err := restore(); err != nil || b.USB.Fake.Calls(btrfstest.OpSend) == sent {
				f.T.Errorf("the %s restore did not use the intact copy: %v", as, err)
			}
		}
		a.WantFile("copy", "one", "1")
		b.WantFile("copy", "one", "1")
	})
}
