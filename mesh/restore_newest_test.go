package mesh

import (
	"fmt"
	"io"
	"io/fs"
	"strings"
	"sync"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
	"btrmesh/mesh/say"
	"btrmesh/state/task"
)

const year = 365 * 24 * time.Hour

// wantNoShare checks that a restore has created nothing at name.
func (m *member) wantNoShare(name string) {
	m.t.Helper()
	if files, err := m.fake.Files(name); err == nil {
		m.t.Errorf("%s has the share %s with %q", m.name, name, files)
	}
}

// wantError checks the code of an error, and that its text contains each of the given words.
func wantError(t *testing.T, err error, code string, words ...string) {
	t.Helper()
	wantCode(t, err, code)
	for _, word := range words {
		if err != nil && !strings.Contains(control.AsError(err).Text(), word) {
			t.Errorf("the error lacks %q:\n%s", word, control.AsError(err).Text())
		}
	}
}

// restoredFile returns the content that a restore of one file reads.
func (m *member) restoredFile(req control.RestoreFile) (string, error) {
	var content strings.Builder
	download := control.DownloadFile{Path: req.Path, At: req.At, NoLimit: req.NoLimit}
	err := m.DownloadFile(m.ctx(), download, func(control.Attachment) io.Writer { return &content })
	return content.String(), err
}

func (m *member) wantNewestFile(path, at, want string) {
	m.t.Helper()
	if got, err := m.restoredFile(control.RestoreFile{Path: path, At: at}); err != nil || got != want {
		m.t.Errorf("%s: %s at %q contains %q, %v; want %q", m.name, path, at, got, err, want)
	}
}

func TestRestoreTask_UsesUnsentSnapshot(t *testing.T) {
	pairWithTask(t, daily, func(_ *cluster, a, b *member, task string) {
		b.halt()
		a.write("photos", map[string]string{"work": "unsent"})
		_, err := a.CreateSnapshot(a.ctx(), control.CreateSnapshot{Share: "photos"})
		a.check(err)
		a.fake.HideShare("photos")
		a.check(a.restoreFromTask(control.RestoreTask{Task: task, As: "offline"}))
		a.wantFile("offline", "work", "unsent")

		b.start()
		time.Sleep(time.Minute)
		a.wantFirstHint("sudo btrmesh task restore photos-nas-b --as photos")
		a.check(a.restoreFromTask(control.RestoreTask{Task: task, As: "photos"}))
		a.wantFile("photos", "work", "unsent")
	})
}

func TestRestoreTask_UsesNewestOfAllTargetsWhateverTheClock(t *testing.T) {
	for name, skew := range map[string]time.Duration{"steady": 0, "ahead": 16 * year, "behind": -16 * year} {
		t.Run(name, func(t *testing.T) {
			withTwoTargets(t, func(f *cluster, a, b, c *member) {
				a.halt()
				a.skew = max(skew, 0)
				a.start()
				small(a)
				behind := a.add("photos", b, daily)
				ahead := a.add("photos", c, daily)
				time.Sleep(10 * time.Second)
				a.halt()
				a.skew = min(skew, 0)
				b.halt()
				a.start()
				a.write("photos", map[string]string{"one": "newest"})
				time.Sleep(time.Minute)
				a.trigger(ahead, false)
				a.replaceDisk()
				b.start()
				time.Sleep(time.Minute)
				a.wantNewestFile("photos/one", "", "newest")
				a.wantNewestFile("photos/one", "latest", "newest")

				c.halt()
				err := a.restoreFromTask(control.RestoreTask{Task: behind, As: "stale"})
				wantError(f.t, err, "restore_incomplete", "nas-c", "a newer one may exist")
				a.wantFile("stale", "one", "1")
				c.start()
				time.Sleep(time.Minute)
				a.check(a.restoreFromTask(control.RestoreTask{Task: behind, As: "photos"}))
				a.wantFile("photos", "one", "newest")
				time.Sleep(time.Minute)
			})
		})
	}
}

func TestRestoreReplica_NamesNewerCopyElsewhere(t *testing.T) {
	for name, isRemoved := range map[string]bool{"source offline": false, "source removed": true} {
		t.Run(name, func(t *testing.T) {
			withTwoTargets(t, func(f *cluster, a, b, c *member) {
				small(a)
				behind := a.add("photos", b, daily)
				ahead := a.add("photos", c, daily)
				time.Sleep(10 * time.Second)
				stop(a, behind)
				a.setClock(-tenYears)
				a.write("photos", map[string]string{"one": "newest"})
				a.trigger(ahead, false)
				time.Sleep(time.Minute)
				a.halt()
				if isRemoved {
					_, err := b.RemoveAppliance(b.ctx(), control.RemoveAppliance{Appliance: a.name})
					b.check(err)
				}
				time.Sleep(time.Minute)

				for holder, isBehind := range map[*member]bool{b: true, c: false} {
					done, err := holder.RestoreReplica(holder.ctx(), control.RestoreReplica{Replica: "photos@nas-a", As: "restored"})
					holder.check(err)
					if strings.Contains(done.Warning, "has a newer snapshot") != isBehind {
						f.t.Errorf("%s warns %q; want a newer snapshot named: %t", holder.name, done.Warning, isBehind)
					}
				}
			})
		})
	}
}

// withRelay runs test after nas-b has relayed the share photos of nas-a to nas-c.
func withRelay(t *testing.T, test func(f *cluster, a, b, c, d *member)) {
	t.Helper()
	withUncheckedCluster(t, 4, func(f *cluster) {
		a, b, c, d := f.nodes[0], f.nodes[1], f.nodes[2], f.nodes[3]
		pairNodes(a, b)
		pairNodes(b, c)
		pairNodes(c, d)
		small(a)
		a.add("photos", b, 60)
		time.Sleep(5 * time.Second)
		b.add("photos@nas-a", c, 60)
		time.Sleep(2 * time.Minute)
		test(f, a, b, c, d)
	})
}

func TestRestoreTask_UsesRelayedCopy(t *testing.T) {
	withRelay(t, func(_ *cluster, a, b, _, _ *member) {
		b.halt()
		a.replaceDisk()
		time.Sleep(time.Minute)
		a.wantNewestFile("photos/one", "", "1")
		a.check(a.restoreFromTask(control.RestoreTask{Task: "photos-nas-b", As: "photos"}))
		a.wantFile("photos", "one", "1")
	})
}

func TestRecover_UsesRelayedCopyOnlyOnceAuthorised(t *testing.T) {
	withRelay(t, func(f *cluster, a, b, c, d *member) {
		if plan, err := d.RecoveryPlan(d.ctx(), control.Recover{}); err != nil || len(plan.Shares) > 0 {
			f.t.Fatalf("without authorisation: %+v, %v", plan, err)
		}
		a.halt()
		b.halt()
		time.Sleep(time.Minute)
		c.replace("nas-b", d)
		time.Sleep(time.Minute)
		plan, err := d.RecoveryPlan(d.ctx(), control.Recover{})
		if err != nil || len(plan.Shares) > 0 || !strings.Contains(fmt.Sprint(plan.Warnings), "appliance replace nas-a nas-d") {
			f.t.Fatalf("while the share is another member's: %+v, %v", plan, err)
		}
		c.replace("nas-a", d)
		d.check(d.recoverAll())
		d.wantFile("photos", "one", "1")
		d.write("photos", map[string]string{"one": "continued"})
		time.Sleep(2 * time.Minute)
		c.wantFile(c.newestPath("photos@nas-a@nas-d"), "one", "continued")
	})
}

func TestRecover_UsesRelayedCopyOfSurvivingRelay(t *testing.T) {
	withRelay(t, func(_ *cluster, a, b, c, d *member) {
		a.halt()
		b.eraseReplicas()
		b.halt()
		time.Sleep(time.Minute)
		c.replace("nas-a", d)
		b.start()
		time.Sleep(time.Minute)
		d.check(d.recoverAll())
		d.wantFile("photos", "one", "1")
		d.check(d.recoverAll())
	})
}

func TestRecover_ReportsNewerSnapshotOfLateHolder(t *testing.T) {
	skipIfRace(t)
	withLostSource(t, func(f *cluster, b, c, d *member) {
		c.halt()
		time.Sleep(time.Minute)
		b.replace("nas-a", d)
		wantError(f.t, d.recoverAll(), "restore_incomplete", "nas-c")
		d.wantFile("photos", "diary", "1")
		time.Sleep(time.Hour)

		c.start()
		time.Sleep(time.Minute)
		c.replace("nas-a", d)
		newest := c.committed(d, "photos")
		name := newest[len(newest)-1].Dir
		plan, err := d.RecoveryPlan(d.ctx(), control.Recover{})
		d.check(err)
		shown := strings.Join(say.Style{}.Recovery(plan), "\n")
		if !strings.Contains(shown, "--snapshot "+name+" --as photos-newer") || strings.Contains(shown, "photos: already in") {
			f.t.Errorf("the plan does not report %s:\n%s", name, shown)
		}
		d.check(d.recoverAll())
		time.Sleep(time.Hour)
		d.check(d.restoreFromTask(control.RestoreTask{Task: "photos-nas-c", Snapshot: name, As: "photos-newer"}))
		d.wantFile("photos-newer", "diary", "2")
	})
}

func TestRecover_NamesUnreadPool(t *testing.T) {
	withLostSource(t, func(f *cluster, b, _, d *member) {
		b.replace("nas-a", d)
		b.volume.unmount(fs.ErrNotExist)
		time.Sleep(time.Minute)
		plan, err := d.RecoveryPlan(d.ctx(), control.Recover{})
		if err != nil || !strings.Contains(fmt.Sprint(plan.Warnings), "nas-b:tank") {
			f.t.Errorf("plan %+v, %v", plan, err)
		}
		wantError(f.t, d.recoverAll(), "restore_incomplete", "nas-b:tank")
	})
}

func TestRecover_RestoresEveryShareOfALongList(t *testing.T) {
	const shares = 40
	withUncheckedCluster(t, 3, func(f *cluster) {
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		pairNodes(a, b)
		pairNodes(b, c)
		time.Sleep(10 * time.Second)
		var patterns []string
		for i := range 100 {
			patterns = append(patterns, fmt.Sprint(strings.Repeat("x", 245), i))
		}
		for i := range shares {
			a.newShare(fmt.Sprint("share", i), map[string]string{"number": fmt.Sprint(i)})
		}
		_, err := a.AddPolicy(a.ctx(), control.SetPolicy{
			Name: "everything", All: true, Exclude: patterns, To: []string{"nas-b"}, Set: task.Patch{EverySeconds: new(int64(daily))},
		})
		a.check(err)
		time.Sleep(2 * time.Minute)
		a.halt()
		time.Sleep(time.Minute)
		b.replace("nas-a", c)
		c.check(c.recoverAll())
		for i := range shares {
			c.wantFile(fmt.Sprint("share", i), "number", fmt.Sprint(i))
		}
		time.Sleep(5 * time.Minute)
		if enabled, err := c.Tasks(c.ctx(), control.TasksRequest{Enabled: true}); err != nil || len(enabled) != shares {
			f.t.Errorf("%d tasks are enabled, %v", len(enabled), err)
		}
	})
}

func TestRecover_WholePolicySendsOtherSharesOnlyAfterTrust(t *testing.T) {
	withLostSource(t, func(f *cluster, b, c, d *member) {
		d.newShare("private", map[string]string{"secret": "1"})
		d.newShare("music", map[string]string{"mine": "1"})
		b.replace("nas-a", d)
		c.replace("nas-a", d)
		plan, err := d.RecoveryPlan(d.ctx(), control.Recover{})
		d.check(err)
		if shown := strings.Join(say.Style{}.Recovery(plan), "\n"); !strings.Contains(shown, "everything: copy all to any 2") {
			f.t.Errorf("the plan does not show the policy:\n%s", shown)
		}
		wantCode(f.t, d.recoverAll(), control.CodeRunFailed)
		time.Sleep(5 * time.Minute)
		d.wantTasks("photos-nas-b photos-nas-c")

		d.check(d.fake.RenameShare("music", "own-music"))
		d.check(d.recoverAll())
		time.Sleep(5 * time.Minute)
		for _, t := range d.overview().Send {
			if t.Share != "photos" && t.Share != "music" {
				f.t.Errorf("the share %s of this appliance is sent to %s", t.Share, t.Target)
			}
		}
		d.wantMention("sudo btrmesh appliance trust nas-")
		d.setTrust(b, true)
		time.Sleep(5 * time.Minute)
		b.wantFile(b.newestPath("private@nas-d"), "secret", "1")
	})
}

func TestRestoreTask_IsIndependentOfOtherRestoresAndTasks(t *testing.T) {
	withUncheckedCluster(t, 2, func(f *cluster) {
		a, b := f.nodes[0], f.nodes[1]
		pairNodes(a, b)
		a.grant(b)
		b.newShare("return-labels", map[string]string{"owner": "b"})
		own := b.add("return-labels", a, daily)
		tasks := map[string]string{}
		for _, share := range []string{"Фото", "Почта", "labels"} {
			a.newShare(share, map[string]string{"name": share, "big": blob(1, 64<<10)})
			tasks[share] = a.add(share, b, daily)
		}
		time.Sleep(10 * time.Second)
		a.deleteSnapshots()
		b.volume.slow(16 << 10)
		var restores sync.WaitGroup
		for share, task := range tasks {
			restores.Go(func() {
				if err := a.restoreFromTask(control.RestoreTask{Task: task, As: share + "-back"}); err != nil {
					f.t.Errorf("restore %s: %v", share, err)
				}
			})
		}
		restores.Wait()
		for share := range tasks {
			a.wantFile(share+"-back", "name", share)
		}
		time.Sleep(time.Minute)
		b.wantTasks(own)
		b.wantHolds([]string{own})
	})
}

func TestRestore_NeverReturnsKnownDamageWithSuccess(t *testing.T) {
	pairWithTask(t, daily, func(f *cluster, a, b *member, task string) {
		b.findDamage()
		a.fake.HideShare("photos")
		a.deleteSnapshots()
		time.Sleep(time.Minute)
		a.wantMention("task restore photos-nas-b --as photos --skip-damaged")
		wantError(f.t, a.restoreFromTask(control.RestoreTask{Task: task, As: "photos"}),
			"snapshot_damaged", "damaged: one", "--skip-damaged")
		a.wantNoShare("photos")
		_, err := b.RestoreReplica(b.ctx(), control.RestoreReplica{Replica: "photos@nas-a", As: "copy"})
		wantError(f.t, err, "snapshot_damaged", "replica restore photos@nas-a --as copy --skip-damaged")
		_, err = b.PromoteReplica(b.ctx(), control.PromoteReplica{Replica: "photos@nas-a"})
		wantCode(f.t, err, "snapshot_damaged")
		b.wantNoShare("copy")
		b.wantNoShare("photos")
		_, err = a.restoredFile(control.RestoreFile{Path: "photos/one"})
		wantCode(f.t, err, control.CodeFileUnreadable)
		a.wantNewestFile("photos/two", "", "2")

		_, err = b.RestoreReplica(b.ctx(), control.RestoreReplica{
			Replica: "photos@nas-a", As: "copy", Tolerance: control.Tolerance{SkipDamaged: true},
		})
		wantError(f.t, err, "restore_incomplete", "skipped: one")
		b.wantFile("copy", "two", "2")
		b.wantFile("copy", "one", "")
	})
}

func TestRestore_PrefersIntactCopyElsewhere(t *testing.T) {
	pairWithTask(t, daily, func(f *cluster, a, b *member, task string) {
		a.addToSecondPool(b)
		a.write("photos", map[string]string{"two": "in both pools"})
		_, err := a.CreateSnapshot(a.ctx(), control.CreateSnapshot{Share: "photos"})
		a.check(err)
		time.Sleep(time.Minute)
		b.volume.corruptReads(overwrite("one"))
		b.verify(control.VerifyReplica{Replica: "photos@nas-a:tank", Deep: true})
		a.replaceDisk()
		for as, restore := range map[string]func() error{
			"task": func() error { return a.restoreFromTask(control.RestoreTask{Task: task, As: "copy"}) },
			"replica": func() error {
				_, err := b.RestoreReplica(b.ctx(), control.RestoreReplica{Replica: "photos@nas-a:tank", As: "copy"})
				return err
			},
		} {
			sent := b.usb.fake.Calls(btrfstest.OpSend)
			if err := restore(); err != nil || b.usb.fake.Calls(btrfstest.OpSend) == sent {
				f.t.Errorf("the %s restore did not use the intact copy: %v", as, err)
			}
		}
		a.wantFile("copy", "one", "1")
		b.wantFile("copy", "one", "1")
	})
}
