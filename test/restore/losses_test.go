package restore

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/internal/meshtest"
	"btrmesh/mesh/control"
)

var everything = control.RecoveryScope{}

func only(shares ...string) control.RecoveryScope { return control.RecoveryScope{Shares: shares} }

func previewOf(m *meshtest.Member, scope control.RecoveryScope) control.RecoveryPlan {
	m.T.Helper()
	plan, err := m.RecoveryPlan(m.Ctx(), control.Recover{Scope: &scope})
	m.Check(err)
	return plan
}

// wantIncremental checks that a new file reaches a holder without a full run.
func wantIncremental(m, holder *meshtest.Member, task string) {
	m.T.Helper()
	m.Write("photos", map[string]string{"later": "new"})
	m.WantSynced()
	holder.WantFile(holder.NewestPath("photos@"+m.Name), "later", "new")
	if last := m.Last(task); last.Kind != "incremental" {
		m.T.Errorf("history of %s: %v", task, m.RunLog(task))
	}
}

func TestRecover_AdoptsANewDataDiskOnlyWithConsent(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.SwapDisk()
		if len(a.HintsWith("sudo btrmesh recover")) == 0 {
			a.T.Error("status does not suggest recover")
		}
		if plan := previewOf(a, everything); len(plan.Adopts) != 1 || len(plan.Shares) != 3 || len(plan.Gaps) > 0 {
			a.T.Fatalf("the plan is %+v", plan)
		}
		meshtest.WantError(a.T, a.TryRecover(everything).Error, control.CodeRunFailed, "consent", "recover --yes")
		if a.Volume.Owner != "" {
			a.T.Error("the disk was claimed")
		}
		a.MustRecover(control.RecoveryScope{Adopt: true, Shares: []string{"docs"}})
		a.WantFile("docs", "letter", "good")
		a.WantNoShare("photos")
		time.Sleep(10 * time.Minute)
		a.MustRecover(everything)
		a.WantFile("photos/raw", "two", "good")
		wantIncremental(a, b, "photos-nas-b")
		a.WantQuiet()
	})
}

func TestRecover_RestoresADeletedShareOnlyByName(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		a.DeleteShares("docs")
		a.MustRecover(everything)
		a.WantNoShare("docs")
		meshtest.WantError(a.T, a.TryRecover(only("dogs")).Error, control.CodeShareNotFound, "dogs")
		for range 2 {
			a.MustRecover(only("docs"))
			a.WantFile("docs", "letter", "good")
		}
	})
}

// withSuccessor runs test after nas-c has succeeded nas-a with the invite for that. nas-a had the vault v too.
func withSuccessor(t *testing.T, test func(b, c *meshtest.Member, v meshtest.Vault)) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		a.NewShare("photos", map[string]string{"one": "good"})
		a.NewShare("photos/raw", map[string]string{"two": "good"})
		a.NewShare("docs", map[string]string{"letter": "good"})
		a.ProtectAll()
		v := a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		time.Sleep(time.Minute)
		a.Write("photos", map[string]string{"newest": "only in the vault"})
		a.Trigger("photos-usb", false)
		time.Sleep(10 * time.Second)
		a.Halt()
		time.Sleep(time.Minute)
		removed, err := b.ReplaceAppliance(b.Ctx(), control.ReplaceAppliance{Appliance: "nas-a"})
		b.Check(err)
		code, _ := b.NewInvite(control.CreateInvite{Replaces: removed.ApplianceID})
		_, err = c.JoinVia(code, b)
		c.Check(err)
		test(b, c, v)
	})
}

func TestRecover_WarnsAboutAFormerPlaceUntilItIsDismissed(t *testing.T) {
	withSuccessor(t, func(_, c *meshtest.Member, _ meshtest.Vault) {
		c.MustRecover(everything)
		c.WantFile("photos/raw", "two", "good")
		c.Restart()
		time.Sleep(10 * time.Minute)
		if warnings := c.ConditionsOf("place.former"); len(warnings) != 1 || warnings[0].Level != control.Degraded {
			c.T.Fatalf("status has %+v", warnings)
		}
		_, err := c.DismissNotice(c.Ctx(), control.DismissNotice{Code: "place.former", Subject: "vault/usb"})
		c.Check(err)
		c.WantQuiet()
	})
}

func TestRecover_RaisesTheAlarmWhenAPlaceReturnsWithNewerWork(t *testing.T) {
	for _, isInPlace := range []bool{false, true} {
		t.Run(fmt.Sprint("in place=", isInPlace), func(t *testing.T) {
			withSuccessor(t, func(_, c *meshtest.Member, v meshtest.Vault) {
				if isInPlace {
					c.NewShare("photos", nil)
				}
				c.MustRecover(everything)
				time.Sleep(10 * time.Minute)
				_, err := c.AddVault(c.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
				c.Check(err)
				newer := previewOf(c, only("photos")).Shares[0].Newer
				if len(newer) != 1 {
					c.T.Fatalf("the plan names %+v", newer)
				}
				c.MustRecover(everything)
				time.Sleep(10 * time.Minute)
				c.WantCondition("place.former", false)
				c.WantCondition("snapshot.abandoned", true)
				c.Check(c.RestoreFromTask(control.RestoreTask{Task: newer[0].Task, Snapshot: newer[0].Snapshot, As: "newer"}))
				c.WantFile("newer", "newest", "only in the vault")
				for _, isNewerWork := range []bool{false, true} {
					_, err = c.Acknowledge(c.Ctx(), control.Acknowledge{NewerWork: isNewerWork})
					c.Check(err)
					c.WantCondition("snapshot.abandoned", !isNewerWork)
				}
			})
		})
	}
}

func TestRecover_NeverCopiesTheShareThatHasALostName(t *testing.T) {
	for name, files := range map[string]map[string]string{"empty": nil, "in use": {"profile": "new"}} {
		t.Run(name, func(t *testing.T) {
			withSuccessor(t, func(b, c *meshtest.Member, _ meshtest.Vault) {
				c.NewShare("photos", files)
				mounted := c.SubvolumeOf("photos")
				meshtest.WantError(c.T, c.TryRecover(only("photos/raw")).Error, control.CodeUsage, "recover photos")
				c.MustRecover(only("docs"))
				time.Sleep(20 * time.Minute)
				b.WantFile(b.NewestPath("photos@nas-c"), "one", "good")
				if files != nil {
					meshtest.WantError(c.T, c.TryRecover(everything).Error, control.CodeRunFailed, "move its files away")
					c.WantExactly("photos", files)
					c.Check(c.Fake.RemoveFile("photos", "profile"))
				}
				c.MustRecover(everything)
				c.WantFile("photos", "one", "good")
				c.WantFile("photos/raw", "two", "good")
				if c.SubvolumeOf("photos") != mounted {
					c.T.Error("the subvolume was replaced")
				}
				wantIncremental(c, b, "photos-nas-b")
				c.WantShare("photos", "safe", 1)
			})
		})
	}
}

func TestRecover_CompletesAnInterruptedRecoveryInPlace(t *testing.T) {
	for _, op := range []btrfstest.Op{btrfstest.OpPlanRevert, btrfstest.OpSnapshot, btrfstest.OpRevert, btrfstest.OpRestore} {
		for _, crashes := range []bool{false, true} {
			t.Run(fmt.Sprint(op, " crash=", crashes), func(t *testing.T) {
				withSuccessor(t, func(b, c *meshtest.Member, _ meshtest.Vault) {
					c.NewShare("photos", nil)
					c.Fake.Inject(btrfstest.Fault{Op: op, Err: syscall.ENOMEM, Every: true})
					if c.TryRecover(only("photos")).Error == nil {
						c.T.Fatal("the recovery was not interrupted")
					}
					c.Fake.Heal()
					if crashes {
						c.Restart()
					}
					time.Sleep(10 * time.Minute)
					c.MustRecover(everything)
					c.WantFile("photos", "one", "good")
					c.WantFile("photos/raw", "two", "good")
					wantIncremental(c, b, "photos-nas-b")
					c.WantShare("photos", "safe", 1)
				})
			})
		}
	}
}

func TestRecover_FromABackupDiskRestoresThePolicy(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		usb := meshtest.NewVolume(f.NewFake("usb"))
		plugInto := func(m *meshtest.Member) {
			m.Halt()
			m.USB = usb
			m.Start()
		}
		plugInto(a)
		a.NewTree()
		a.MustProtect(meshtest.HourlyTo("nas-a:usb"))
		a.Halt()
		a.Check(usb.Claim(a.ID()))
		plugInto(b)
		disk := control.RecoveryScope{Disk: usb.Fake.Path()}
		if plan := previewOf(b, disk); len(plan.Shares) != 3 || len(plan.Policies) != 1 || len(plan.Warnings) > 0 {
			b.T.Fatalf("the plan is %+v", plan)
		}
		if test := b.TryRecoveryTest(disk); test.Error != nil || usb.Owner != a.ID() {
			b.T.Fatalf("the test ended with %+v, and the disk belongs to %s", test, usb.Owner)
		}
		for range 2 {
			b.MustRecover(disk)
		}
		b.WantTree("photos", "1")
		b.NewShare("docs", map[string]string{"letter": "new"})
		time.Sleep(10 * time.Minute)
		b.WantShare("docs", "safe", 1)
		b.WantQuiet()
	})
}

func TestRecoveryTest_OnASpareMachineLeavesTheVaultToItsWriter(t *testing.T) {
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		visit := control.RecoveryScope{Vault: &control.AddVault{Location: v.Dir, Key: v.Key}}
		plan := previewOf(spare, visit)
		test := spare.TryRecoveryTest(visit)
		if test.Error != nil || len(plan.Restore.Parts) != 2 || !reflect.DeepEqual(test.Places[0].Restore.Parts, plan.Restore.Parts) {
			a.T.Fatalf("planned %+v, and tested %+v", plan.Restore, test)
		}
		spare.WantNoShare("photos")
		spare.WantNoReplica()
		if st := spare.Overview(); len(st.Vaults)+len(st.Send)+len(st.RecoveryTests) > 0 {
			a.T.Errorf("the spare machine has %+v", st)
		}
		a.Write("photos", map[string]string{"later": "new"})
		a.WantSynced()
	})
}

func TestRecoveryTest_JudgesEachPlaceAlone(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		v := a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		if test := a.TryRecoveryTest(only("docs")); test.Error != nil || len(a.Overview().RecoveryTests) > 0 {
			a.T.Fatalf("a test of one share ended with %+v, or was recorded", test)
		}
		if test := a.TryRecoveryTest(everything); test.Error != nil || len(test.Places) != 2 {
			a.T.Fatalf("the test ended with %+v", test)
		}
		a.WantQuiet()
		packs, err := filepath.Glob(v.Dir + "/data/*/*")
		a.Check(err)
		for _, pack := range packs {
			a.Check(os.Remove(pack))
		}
		meshtest.WantError(a.T, a.TryRecoveryTest(everything).Error, control.CodeRunFailed, "nas-a:vault/usb did not pass")
		last := a.Overview().RecoveryTests
		if len(last) != 2 || last[0].FailedAt.IsZero() || last[0].PassedAt.IsZero() || !last[1].FailedAt.IsZero() {
			a.T.Errorf("status has %+v", last)
		}
		a.WantCondition("recovery.test_failed", true)
		time.Sleep(2 * time.Hour) // the vault is repaired
		a.TryRecoveryTest(control.RecoveryScope{Place: "usb"})
		a.WantCondition("recovery.test_failed", false)
	})
}

func TestRecover_FillsAnEmptyShareThatWasProtectedFirst(t *testing.T) {
	meshtest.WithTree(t, true, func(_ *meshtest.Cluster, a, b, c *meshtest.Member) {
		a.Halt()
		c.NewShare("photos", nil)
		b.Grant(c)
		c.MustProtect(meshtest.HourlyTo("nas-b"))
		b.Replace("nas-a", c)
		time.Sleep(2 * time.Hour)
		c.MustRecover(everything)
		c.WantTree("photos", "1")
		wantIncremental(c, b, "photos-nas-b")
		c.WantShare("photos", "safe", 1)
	})
}

func TestRecover_KeepsFilesThatAreSavedInAnEmptyShareMeanwhile(t *testing.T) {
	withSuccessor(t, func(b, c *meshtest.Member, _ meshtest.Vault) {
		c.NewShare("photos", nil)
		b.Volume.Slow(20)
		saved := map[string]string{"draft": "new"}
		time.AfterFunc(3*time.Second, func() { c.Write("photos", saved) })
		meshtest.WantError(c.T, c.TryRecover(only("photos")).Error, control.CodeRunFailed, "files were saved")
		c.WantExactly("photos", saved)
	})
}

func TestRecover_FillsThePlaceholderThatAFailbackLeftForAnExcludedPart(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, c := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		a.NewShare("photos", map[string]string{"one": "good"})
		a.NewShare("photos/raw", map[string]string{"two": "only in the vault"})
		v := a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		partial := meshtest.HourlyTo("nas-b")
		partial.Name = "partial"
		partial.All = true
		partial.Exclude = []string{"photos/raw"}
		_, err := a.AddPolicy(a.Ctx(), partial)
		a.Check(err)
		time.Sleep(2 * time.Minute)
		a.Halt()
		time.Sleep(time.Minute)
		b.Succeeds(b.TryFailover(a))
		b.Admit(c)
		b.Replace("nas-a", c)
		b.HandOverAll(c)
		c.Succeeds(c.TryFailback(b))
		time.Sleep(10 * time.Minute)
		c.WantCondition("place.former", true)
		_, err = c.AddVault(c.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
		c.Check(err)
		c.MustRecover(everything)
		c.WantSynced()
		time.Sleep(10 * time.Minute)
		c.WantFile("photos/raw", "two", "only in the vault")
		c.WantShare("photos/raw", "safe", 1)
	})
}

func TestRecoveryTest_OutlastsTheRetentionOfAPart(t *testing.T) {
	meshtest.WithHandMadeTree(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Write("photos", map[string]string{"large": meshtest.Blob(1, 1<<20)})
		a.WantSynced()
		a.Set("photos-raw-nas-b", `{"every_seconds":60,"keep_target":"1"}`)
		b.Volume.Slow(4 << 10)
		var client sync.WaitGroup
		client.Go(func() {
			for i := range 3 {
				a.Write("photos/raw", map[string]string{"one": fmt.Sprint("edit ", i)})
				time.Sleep(time.Minute)
			}
		})
		test := a.TryRecoveryTest(everything)
		client.Wait()
		if test.Error != nil {
			a.T.Errorf("the test ended with %+v", test.Places)
		}
	})
}
