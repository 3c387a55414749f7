package monitor

import (
	"fmt"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/state"
	"btrmesh/test/support/meshtest"
)

// withDumps gives nas-a a local-only share. dump replaces all its files, and runs its tasks.
func withDumps(t *testing.T, test func(a, b *meshtest.Member, dump func())) {
	t.Helper()
	meshtest.WithUncheckedCluster(t, 2, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		a.NewShare("dumps", meshtest.NumberedFiles(0, 20, "first"))
		a.AddWith(control.AddTask{Share: "dumps", LocalOnly: true, EverySeconds: 3600})
		time.Sleep(time.Minute)
		test(a, f.Nodes[1], func() {
			time.Sleep(time.Second)
			a.Write("dumps", meshtest.NumberedFiles(0, 20, fmt.Sprint(time.Now())))
			trySync(a)
		})
	})
}

func TestSourceGuard_CanBeSetForAShare(t *testing.T) {
	withDumps(t, func(a, _ *meshtest.Member, dump func()) {
		set := func(req control.SetGuard) {
			_, err := a.SetGuard(a.Ctx(), req)
			a.Check(err)
		}
		set(control.SetGuard{Replica: "dumps", Guard: "off", DryRun: true})
		dump()
		wantAlarms(a, 1)
		if len(a.HintsWith("acknowledge dumps --from nas-a --routine")) == 0 {
			a.T.Error("no hint declares the change routine")
		}
		set(control.SetGuard{Replica: "tank:dumps", Guard: "off"})
		wantAlarms(a, 0)
		a.Restart()
		dump()
		wantAlarms(a, 0)
		a.Browse().WantText("/tasks/dumps-local", "Mass-change guard")

		set(control.SetGuard{Replica: "dumps", Guard: "default"})
		dump()
		wantAlarms(a, 1)
	})
}

func TestSourceGuard_StaysOffAfterAnUpgradeUntilTheShareHasAPlace(t *testing.T) {
	withDumps(t, func(a, b *meshtest.Member, dump func()) {
		subvolume := a.SubvolumeOf("dumps")
		a.Halt()
		a.Update(func(tx *state.Tx) error { return tx.ForgetShare(subvolume) }) // 1.0.0 has no share records
		a.StartFromSchema2()
		dump()
		wantAlarms(a, 0)
		if got := a.Shown("dumps-local").Guard; got != "off" {
			a.T.Errorf("the task shows the guard %q", got)
		}

		meshtest.PairNodes(a, b)
		a.Add("dumps", b, 3600)
		time.Sleep(time.Minute)
		b.Halt()
		time.Sleep(time.Minute)
		dump()
		wantAlarms(a, 1)
	})
}
