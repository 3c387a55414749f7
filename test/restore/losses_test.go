package restore

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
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
	time.Sleep(time.Millisecond) // in virtual time, the write would be no later than the last snapshot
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
		meshtest.WantError(a.T, a.TryRecover(everything).Error, problem.CodeRunFailed, "consent", "recover --yes")
		if a.Volume.Owner != "" {
			a.T.Error("the disk was claimed")
		}
		a.MustRecover(control.RecoveryScope{Adopt: true, Shares: []string{"docs"}})
		a.WantFile("docs", "letter", "good")
		a.WantNoShare("photos")
		a.Cluster.Advance(10 * time.Minute)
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
		meshtest.WantError(a.T, a.TryRecover(only("dogs")).Error, problem.CodeShareNotFound, "dogs")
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

//test:full
func TestRecover_WarnsAboutAFormerPlaceUntilItIsDismissed(t *testing.T) {
	withSuccessor(t, func(_, c *meshtest.Member, _ meshtest.Vault) {
		c.MustRecover(everything)
		c.WantFile("photos/raw", "two", "good")
		c.Restart()
		c.Cluster.Advance(10 * time.Minute)
		if warnings := c.ConditionsOf("place.former"); len(warnings) != 1 || warnings[0].Level != control.Degraded {
			c.T.Fatalf("status has %+v", warnings)
		}
		_, err := c.DismissNotice(c.Ctx(), control.DismissNotice{Code: "place.former", Subject: "vault/usb"})
		c.Check(err)
		c.WantQuiet()
	})
}

//test:full
func TestRecover_PlaceStaysBackAfterItsCopiesAreDeleted(t *testing.T) {
	withSuccessor(t, func(b, c *meshtest.Member, v meshtest.Vault) {
		c.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpSend, Err: btrfstest.ErrCrashed, Every: true}) // the recovered tasks commit nothing
		c.MustRecover(only("docs"))
		_, err := c.AddVault(c.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
		c.Check(err)
		c.MustRecover(only("docs"))
		b.Cluster.Advance(10 * time.Minute)
		c.WantCondition("place.former", false)
		meshtest.DisableTask(c, "docs-nas-b")
		b.EraseReplicas()
		time.Sleep(time.Minute)
		c.WantCondition("place.former", false)
	})
}

//test:full
func TestRecover_RaisesTheAlarmWhenAPlaceReturnsWithNewerWork(t *testing.T) {
	for _, isInPlace := range []bool{false, true} {
		t.Run(fmt.Sprint("in place=", isInPlace), func(t *testing.T) {
			withSuccessor(t, func(_, c *meshtest.Member, v meshtest.Vault) {
				if isInPlace {
					c.NewShare("photos", nil)
				}
				c.MustRecover(everything)
				c.Cluster.Advance(10 * time.Minute)
				_, err := c.AddVault(c.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
				c.Check(err)
				newer := previewOf(c, only("photos")).Shares[0].Newer
				if len(newer) != 1 {
					c.T.Fatalf("the plan names %+v", newer)
				}
				c.MustRecover(everything)
				c.Cluster.Advance(10 * time.Minute)
				c.WantCondition("place.former", false)
				c.WantCondition("snapshot.abandoned", true)
				c.Check(c.RestoreAs(control.RestoreShare{Share: newer[0].Task, At: newer[0].Snapshot, As: "newer"}))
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

//test:full
func TestRecover_NeverCopiesTheShareThatHasALostName(t *testing.T) {
	for name, files := range map[string]map[string]string{"empty": nil, "in use": {"profile": "new"}} {
		t.Run(name, func(t *testing.T) {
			withSuccessor(t, func(b, c *meshtest.Member, _ meshtest.Vault) {
				c.NewShare("photos", files)
				mounted := c.SubvolumeOf("photos")
				meshtest.WantError(c.T, c.TryRecover(only("photos/raw")).Error, problem.CodeUsage, "recover photos")
				c.MustRecover(only("docs"))
				b.Cluster.Advance(20 * time.Minute)
				b.WantFile(b.NewestPath("photos@nas-c"), "one", "good")
				if files != nil {
					meshtest.WantError(c.T, c.TryRecover(everything).Error, problem.CodeRunFailed, "move its files away")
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

//test:full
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
					b.Cluster.Advance(10 * time.Minute)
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

//test:full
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
		meshtest.WantError(c.T, c.TryRecover(only("photos")).Error, problem.CodeRunFailed, "files were saved")
		c.WantExactly("photos", saved)
	})
}

//test:full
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
		f.Advance(10 * time.Minute)
		c.WantCondition("place.former", true)
		_, err = c.AddVault(c.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
		c.Check(err)
		c.MustRecover(everything)
		c.WantSynced()
		f.Advance(10 * time.Minute)
		c.WantFile("photos/raw", "two", "only in the vault")
		c.WantShare("photos/raw", "safe", 1)
	})
}
