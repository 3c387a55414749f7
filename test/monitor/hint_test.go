package monitor

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// wantHints checks that the hints of m's warnings begin with the given texts, in this order, apart from repetitions.
func wantHints(m *meshtest.Member, want ...string) {
	m.T.Helper()
	var got []string
	for _, hint := range m.HintsWith("") {
		if !slices.Contains(got, hint) {
			got = append(got, hint)
		}
	}
	if !slices.EqualFunc(got, want, strings.HasPrefix) {
		m.T.Errorf("hints on %s are %q, want %q", m.Name, got, want)
	}
}

func TestHints_LeadFromALostApplianceToRecover(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 3, func(f *meshtest.Cluster) {
		lost, b, next := f.Nodes[0], f.Nodes[1], f.Nodes[2]
		meshtest.PairNodes(lost, b)
		lost.NewShare("photos", map[string]string{"one": "good"})
		lost.NewShare("docs", map[string]string{"letter": "good"})
		lost.ProtectAll()
		lost.Halt()
		b.Remove(lost)
		time.Sleep(time.Minute)
		const failover = "sudo btrmesh failover --all --from nas-a"
		const forget = "if it will not return and you do not need its shares: sudo btrmesh appliance remove nas-a"
		wantHints(b, "sudo btrmesh appliance replace nas-a  #", "then, on the successor: sudo btrmesh recover", failover, forget)
		plan, err := b.TakeOver(control.TakeOver{All: true, From: "nas-a", DryRun: true})
		if err != nil || len(plan.Shares) == 0 || len(plan.Shares[0].Targets) > 0 {
			t.Errorf("failover: %+v, %v; want no task to the removed source", plan, err)
		}

		_, err = next.RenameAppliance(next.Ctx(), control.RenameAppliance{Name: lost.Name})
		next.Check(err)
		next.Name = lost.Name
		meshtest.PairNodes(b, next)
		time.Sleep(time.Minute)
		former := "nas-a-" + lost.Identity.ID().Short()
		wantHints(b, "sudo btrmesh appliance replace "+former+" nas-a", "on nas-a: sudo btrmesh recover", failover+"-", forget+"-")
		_, err = b.ReplaceAppliance(b.Ctx(), control.ReplaceAppliance{Appliance: former, Successor: "nas-a"})
		b.Check(err)
		time.Sleep(time.Minute)
		wantHints(b, "on nas-a: sudo btrmesh recover", failover)
	})
}

func TestFailover_TakesTheSharesOfARemovedAppliance(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Halt()
		b.Remove(a)
		time.Sleep(time.Minute)
		b.Succeeds(b.TryFailover(a))
		if files, err := b.Fake.Files("docs"); err != nil || files["letter"] != "good" {
			t.Errorf("docs has %v, %v", files, err)
		}
	})
}

//test:full
func TestHints_OfferToKeepARemovedTargetFirst(t *testing.T) {
	meshtest.WithTwoTargets(t, func(_ *meshtest.Cluster, a, b, c *meshtest.Member) {
		a.NewShare("docs", map[string]string{"letter": "good"})
		task := a.Add("docs", b, 60)
		time.Sleep(time.Minute)
		c.Remove(b)
		time.Sleep(time.Minute)
		_, err := a.RunTask(a.Ctx(), control.RunTask{Task: task})
		meshtest.WantCode(t, err, problem.CodePeerRemoved)
		if hints := problem.AsError(err).Hints; !strings.HasSuffix(hints[0].String(), "sudo btrmesh appliance keep nas-b") {
			t.Errorf("hints are %q", hints)
		}
	})
}

func TestHints_UseNamesThatAreFree(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, _, b *meshtest.Member) {
		for _, name := range []string{"docs", "docs-2", "docs.old"} {
			b.NewShare(name, nil)
		}
		_, err := b.TryRestore(control.RestoreShare{Share: "docs@nas-a", As: "docs"})
		meshtest.WantCode(t, err, problem.CodeShareExists)
		text := problem.AsError(err).Text()
		if !strings.Contains(text, "mv -T /fake/tank/docs /fake/tank/docs.old-2\n") || !strings.Contains(text, "--as docs-3\n") {
			t.Errorf("the error is:\n%s", text)
		}
	})
}

func TestHints_NameFromDiskForAnotherAppliancesReadOnlyDisk(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		a.Halt()
		a.Volume.Owner = "another"
		a.Volume.IsReadOnly = true
		a.Start()
		time.Sleep(time.Minute)
		const list = "sudo btrmesh replica list --from-disk /fake/tank"
		_, adoptErr := a.AdoptPool(a.Ctx(), control.AdoptPool{Pool: "tank"})
		_, restoreErr := a.TryRestore(control.RestoreShare{Share: "docs@nas-b", As: "docs"})
		for _, err := range []error{adoptErr, restoreErr} {
			if err == nil || !slices.Contains(problem.AsError(err).Hints.Strings(), list) {
				t.Errorf("error %+v lacks the hint %q", err, list)
			}
		}
		if len(a.HintsWith(list)) == 0 {
			t.Errorf("the hints of the status are %q", a.HintsWith(""))
		}
	})
}

func TestShares_ExplainAPoolThatIsOneSubvolume(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0]
		a.Halt()
		a.Volume.Partial = true
		a.Start()
		ctx, silences := problem.WithSilences(a.Ctx())
		_, err := a.Shares(ctx, control.Where{})
		a.Check(err)
		if got := silences(); len(got) != 1 || !strings.Contains(got[0].Reason.String(), "mount -o subvolid=5") {
			t.Errorf("notes are %+v", got)
		}
	})
}

func TestTask_AdvisesNoTaskForContainerLayers(t *testing.T) {
	meshtest.WithPair(t, 60, func(_ *meshtest.Cluster, a, _ *meshtest.Member, _ string) {
		a.NewShare("photos/docker/btrfs/subvolumes/aaa", nil)
		time.Sleep(2 * time.Minute)
		wantHints(a)
	})
}

func TestFailover_KnowsOfACompletedHandover(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		req := control.TakeOver{Shares: []string{"docs@nas-a"}, DryRun: true}
		before, err := b.TakeOver(req)
		b.Check(err)
		a.MustHandOver("docs-nas-b")
		after, err := b.TakeOver(req)
		b.Check(err)
		if len(before.Warnings) == 0 || len(after.Warnings) > 0 {
			t.Errorf("it warns %q before and %q after the handover", before.Warnings, after.Warnings)
		}
	})
}

func TestDeleteReplica_SeesTheShareOfAnArchivedTask(t *testing.T) {
	meshtest.WithPair(t, 60, func(_ *meshtest.Cluster, a, b *meshtest.Member, task string) {
		time.Sleep(5 * time.Second)
		meshtest.DisableTask(a, task)
		_, err := a.ArchiveTask(a.Ctx(), control.TaskRequest{Task: task})
		a.Check(err)
		isLastCopy := func() bool {
			time.Sleep(time.Minute)
			plan, err := b.DeleteReplica(b.Ctx(), control.DeleteReplica{Replica: "photos@nas-a", DryRun: true})
			b.Check(err)
			return plan.LastCopy
		}
		if isLastCopy() {
			t.Error("the replica is called the last copy while its share exists")
		}
		a.DeleteShares("photos")
		if !isLastCopy() {
			t.Error("the replica of a deleted share is not called the last copy")
		}
	})
}

func TestHints_LeadFromARefusedRunToFailback(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.Halt()
		time.Sleep(time.Minute)
		b.Succeeds(b.TryFailover(a))
		a.Start()
		a.Write("docs", map[string]string{"letter": "late"})
		a.Cluster.Advance(11 * time.Minute)
		runs, err := a.TaskHistory(a.Ctx(), control.HistoryRequest{Task: "docs-nas-b", Failed: true})
		a.Check(err)
		want := []string{
			"on nas-b: sudo btrmesh handover docs --to nas-a", "on nas-a: sudo btrmesh failback docs --from nas-b",
			"or, if it was only a test, on nas-b: sudo btrmesh failover docs --from nas-a --undo",
		}
		if len(runs) == 0 || !slices.Equal(runs[0].Error.Hints.Strings(), want) {
			t.Errorf("the failed runs are %+v, want the hints %q", runs, want)
		}
	})
}

func TestStatus_SaysThatAllSharesAreHandedOver(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.HandOverAll(b)
		time.Sleep(time.Minute)
		for _, m := range []*meshtest.Member{a, b} {
			if got := m.Overview().Verdict.Text; !strings.Contains(got, "read-only until a failover") {
				t.Errorf("the verdict on %s is %q", m.Name, got)
			}
		}
	})
}
