package restore

import (
	"io/fs"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

//test:race
func TestRecover_FromABackupDiskRestoresThePolicy(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		usb := f.NewDisk("usb")
		plugInto(a, usb)
		a.NewTree()
		a.MustProtect(meshtest.HourlyTo("nas-a:usb"))
		a.Halt()
		a.Check(usb.Claim(a.ID()))
		plugInto(b, usb)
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
		f.Advance(10 * time.Minute)
		b.WantShare("docs", "safe", 1)
		b.WantQuiet()
	})
}

func plugInto(m *meshtest.Member, usb *meshtest.Volume) {
	m.Halt()
	m.USB = usb
	m.Start()
}

//test:full
func TestRecover_ContinuesTheSecondRotatingDiskWhenItIsPluggedIn(t *testing.T) {
	meshtest.WithDisks(t, meshtest.DiskSetup{}, func(r *meshtest.Rotation) {
		a, b := r.A, r.B
		a.Remove(b)
		b.LoseState()
		r.Usb1.Unmount(fs.ErrNotExist)
		r.PlugIn(r.Usb2)
		a.Write("photos", map[string]string{"newest": "only on usb2"})
		a.WantSynced()
		a.Halt()
		r.Usb1.Unmount(nil)
		plugInto(b, r.Usb1)
		b.MustRecover(control.RecoveryScope{Disk: r.Usb1.Fake.Path()})
		b.WantCondition("place.former", true)
		plugInto(b, r.Usb2)
		time.Sleep(2 * time.Hour)
		b.MustRecover(control.RecoveryScope{Disk: r.Usb2.Fake.Path()})
		b.WantSynced()
		if replicas, err := r.Usb2.Fake.Replicas(b.Ctx()); err != nil || len(replicas) != 2 {
			b.T.Errorf("usb2 has %d replicas, %v", len(replicas), err)
		}
		b.WantCondition("place.former", false)
		b.WantCondition("snapshot.abandoned", true)
	})
}

//test:full
func TestRecover_AddsADiskThatThePolicyOnTheFirstOneLacks(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		a.Halt()
		b.Halt()
		a.AutoPools = true
		b.AutoPools = true
		a.Start()
		b.Start()
		a.NewTree()
		disks := []*meshtest.Volume{f.NewDisk("home"), f.NewDisk("work")}
		for _, disk := range disks {
			plugInto(a, disk)
			rotation := control.SetPolicy{To: []string{"nas-a:" + disk.Fake.Label()}, Set: task.Patch{AwaySeconds: new(int64(14 * 86400))}}
			_, err := a.Protect(a.Ctx(), control.Protect{SetPolicy: rotation, JoinRotation: true})
			a.Check(err)
			a.WantSynced()
		}
		a.Halt()
		for _, disk := range disks {
			plugInto(b, disk)
			b.MustRecover(control.RecoveryScope{Disk: disk.Fake.Path()})
			b.WantSynced()
		}
		b.NewShare("docs", map[string]string{"letter": "new"})
		for _, disk := range disks {
			plugInto(b, disk)
			b.WantSynced()
			if _, found, err := disk.Fake.Find(b.Ctx(), b.ID(), "docs"); err != nil || !found {
				b.T.Errorf("%s lacks the new share: %v", disk.Fake.Label(), err)
			}
		}
	})
}

//test:full
func TestRecover_MovesANamedShareToAnotherPoolAfterAFailure(t *testing.T) {
	withSuccessor(t, func(_, c *meshtest.Member, _ meshtest.Vault) {
		plugInto(c, c.Cluster.NewDisk("large"))
		time.Sleep(time.Minute)
		c.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpReceive, Err: syscall.ENOSPC, Every: true})
		last := c.TryRecover(only("photos"))
		if last.Error == nil {
			c.T.Fatal("the share has fitted")
		}
		c.Check(c.Recover(c.Ctx(), control.Recover{Pool: "large", Scope: new(only("photos"))}, keep(&last)))
		if files, err := c.USB.Fake.Files("photos/raw"); err != nil || files["two"] != "good" {
			c.T.Fatalf("the pool has %q after %v", files, last.Error.Text())
		}
		c.WantSynced("photos")
	})
}

//test:full
func TestRecover_FromAVaultDoesNotAskForAGrantOfTheFormerDisk(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a, b := f.Nodes[0], f.Nodes[1]
		plugInto(a, f.NewDisk("usb"))
		a.NewTree()
		a.MustProtect(meshtest.HourlyTo("nas-a:usb"))
		v := a.MustAddVault("cloud")
		a.MustProtect(meshtest.HourlyTo("cloud"))
		f.Advance(10 * time.Minute)
		a.Halt()
		_, err := b.AddVault(b.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
		b.Check(err)
		b.MustRecover(everything)
		f.Advance(10 * time.Minute)
		b.WantCondition("place.former", true)
		b.WantCondition("share.too_few_copies", true)
		for _, c := range b.ConditionsOf("share.too_few_copies") {
			if !strings.Contains(c.Text.String(), "disk usb is not available") || strings.Contains(strings.Join(c.Hints.Strings(), "\n"), "pool allow") {
				b.T.Errorf("status says %q with the hints %q", c.Text, c.Hints)
			}
		}
	})
}
