package restore

import (
	"io"
	"math"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/meshtest"
)

// wantResumed stops m two thirds into a restore of 1 MB, and checks that repeating it after a pause fetches only the rest.
func wantResumed(m *meshtest.Member, pause time.Duration, restore func() error) {
	m.T.Helper()
	const whole = 30 * time.Second
	m.Volume.Kept.Most.Store(math.MaxInt64)
	m.Volume.Slow(1_000_000 / int(whole.Seconds()))
	first := make(chan error)
	go func() { first <- restore() }()
	time.Sleep(whole * 2 / 3)
	m.Halt()
	if <-first == nil {
		m.T.Fatal("the restore was not interrupted")
	}
	m.Start()
	time.Sleep(pause)
	start := time.Now()
	m.Check(restore())
	if took := time.Since(start); took > whole*58/100 {
		m.T.Errorf("the rest took %s, and the whole takes %s", took, whole)
	}
	time.Sleep(time.Second) // the holder records its run
}

func megabyte() map[string]string { return meshtest.NumberedFiles(0, 50, strings.Repeat("x", 20_000)) }

func wantResumedFromTarget(a *meshtest.Member, task string, pause time.Duration) {
	a.SetKeep(task, 1, "last=9")
	a.Write("photos", megabyte())
	a.WantSynced()
	want, err := a.Fake.Files("photos")
	a.Check(err)
	req := control.RestoreShare{Share: task, At: a.Shown(task).Base, As: "restored"}
	for _, content := range []string{"second", "third", "fourth"} {
		time.Sleep(time.Second)
		a.Write("photos", map[string]string{"one": content})
		a.WantSynced()
	}
	wantResumed(a, pause, func() error { return a.RestoreAs(req) })
	a.WantExactly("restored", want)
}

//test:full
func TestFetch_ResumesFromAPool(t *testing.T) {
	for _, pause := range []time.Duration{0, 20 * time.Minute} {
		t.Run("of a member after "+pause.String(), func(t *testing.T) {
			meshtest.WithPair(t, 3600, func(_ *meshtest.Cluster, a, _ *meshtest.Member, task string) { wantResumedFromTarget(a, task, pause) })
		})
		t.Run("here after "+pause.String(), func(t *testing.T) {
			meshtest.WithSecondPool(t, func(_ *meshtest.Cluster, a *meshtest.Member) {
				add := control.AddTask{Share: "photos", To: a.Name, Pool: "usb", EverySeconds: 3600}
				wantResumedFromTarget(a, a.AddWith(add), pause)
			})
		})
	}
}

//test:full
func TestFetch_ResumesARecoveryFromAMember(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		a, b, spare := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(a, b)
		meshtest.PairNodes(b, spare)
		a.NewShare("photos", megabyte())
		a.Add("photos", b, 3600)
		time.Sleep(time.Minute)
		a.Halt()
		time.Sleep(time.Minute)
		b.Replace(a.Name, spare)
		wantResumed(spare, 20*time.Minute, spare.RecoverAll)
		spare.WantExactly("photos", megabyte())
	})
}

// withLostVault runs test on a new appliance that has taken over a vault with megabyte in the part photos/raw.
func withLostVault(t *testing.T, test func(spare *meshtest.Member)) {
	t.Helper()
	meshtest.WithVault(t, func(a, spare *meshtest.Member, v meshtest.Vault) {
		a.Write("photos/raw", megabyte())
		a.WantSynced()
		want, err := a.Fake.Files("photos/raw")
		a.Check(err)
		a.Halt()
		_, err = spare.AddVault(spare.Ctx(), control.AddVault{Location: v.Dir, Key: v.Key, MustExist: true, TakeOver: true})
		spare.Check(err)
		test(spare)
		spare.WantExactly("photos/raw", want)
	})
}

//test:full
func TestFetch_ResumesARecoveryFromAVault(t *testing.T) {
	withLostVault(t, func(spare *meshtest.Member) { wantResumed(spare, time.Minute, spare.RecoverAll) })
}

//test:race
func TestFetch_RestartsAtTheCheckpointOfAnotherStream(t *testing.T) {
	withLostVault(t, func(spare *meshtest.Member) {
		kept := spare.Volume.Kept
		kept.Most.Store(math.MaxInt64)
		spare.Fake.Inject(btrfstest.Fault{Op: btrfstest.OpReceive, Err: io.ErrUnexpectedEOF, Bytes: 500_000, Every: true})
		if err := spare.RecoverAll(); err == nil || len(kept.Begun) != 1 {
			spare.T.Fatalf("%d checkpoints after %v", len(kept.Begun), err)
		}
		for origin, checkpoint := range kept.Begun {
			checkpoint.At.Fingerprint[0]++
			kept.Begun[origin] = checkpoint
		}
		spare.Fake.Heal()
		spare.Check(spare.RecoverAll())
	})
}
