package mesh

import (
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

// wantHints checks that the hints of m's warnings begin with the given texts, in this order, apart from repetitions.
func (m *member) wantHints(want ...string) {
	m.t.Helper()
	var got []string
	for _, hint := range m.hintsWith("") {
		if !slices.Contains(got, hint) {
			got = append(got, hint)
		}
	}
	if !slices.EqualFunc(got, want, strings.HasPrefix) {
		m.t.Errorf("hints on %s are %q, want %q", m.name, got, want)
	}
}

func TestHints_LeadFromALostApplianceToRecover(t *testing.T) {
	withUncheckedCluster(t, 3, func(f *cluster) {
		lost, b, next := f.nodes[0], f.nodes[1], f.nodes[2]
		pairNodes(lost, b)
		lost.newShare("photos", map[string]string{"one": "good"})
		lost.newShare("docs", map[string]string{"letter": "good"})
		lost.protectAll()
		lost.halt()
		b.remove(lost)
		time.Sleep(time.Minute)
		const failover = "sudo btrmesh failover --all --from nas-a"
		b.wantHints("sudo btrmesh appliance replace nas-a  #", "then, on the successor: sudo btrmesh recover", failover)
		plan, err := b.PromoteReplica(b.ctx(), control.PromoteReplica{Replica: "photos@nas-a", Dry: control.Dry{DryRun: true}})
		if err != nil || !plan.SourceRemoved {
			t.Errorf("promotion: %+v, %v; want a removed source", plan, err)
		}

		_, err = next.RenameAppliance(next.ctx(), control.RenameAppliance{Name: lost.name})
		next.check(err)
		next.name = lost.name
		pairNodes(b, next)
		time.Sleep(time.Minute)
		former := "nas-a-" + lost.identity.ID().Short()
		b.wantHints("sudo btrmesh appliance replace "+former+" nas-a", "on nas-a: sudo btrmesh recover", failover+"-")
		_, err = b.ReplaceAppliance(b.ctx(), control.ReplaceAppliance{Appliance: former, Successor: "nas-a"})
		b.check(err)
		time.Sleep(time.Minute)
		b.wantHints("on nas-a: sudo btrmesh recover", failover)
	})
}

func TestFailover_TakesTheSharesOfARemovedAppliance(t *testing.T) {
	withQuickStart(t, func(_ *cluster, a, b *member) {
		a.halt()
		b.remove(a)
		time.Sleep(time.Minute)
		b.succeeds(b.tryFailover(a))
		if files, err := b.fake.Files("docs"); err != nil || files["letter"] != "good" {
			t.Errorf("docs has %v, %v", files, err)
		}
	})
}

func TestHints_OfferToKeepARemovedTargetFirst(t *testing.T) {
	withTwoTargets(t, func(_ *cluster, a, b, c *member) {
		a.newShare("docs", map[string]string{"letter": "good"})
		task := a.add("docs", b, 60)
		time.Sleep(time.Minute)
		c.remove(b)
		time.Sleep(time.Minute)
		_, err := a.RunTask(a.ctx(), control.RunTask{Task: task})
		wantCode(t, err, control.CodePeerRemoved)
		if hints := control.AsError(err).Hints; !strings.HasSuffix(hints[0], "sudo btrmesh appliance keep nas-b") {
			t.Errorf("hints are %q", hints)
		}
	})
}

func TestHints_UseNamesThatAreFree(t *testing.T) {
	withQuickStart(t, func(_ *cluster, _, b *member) {
		for _, name := range []string{"docs", "docs-2", "docs.old"} {
			b.newShare(name, nil)
		}
		_, err := b.RestoreReplica(b.ctx(), control.RestoreReplica{Replica: "docs@nas-a", As: "docs"})
		wantCode(t, err, control.CodeShareExists)
		text := control.AsError(err).Text()
		if !strings.Contains(text, "mv -T /fake/tank/docs /fake/tank/docs.old-2\n") || !strings.Contains(text, "--as docs-3\n") {
			t.Errorf("the error is:\n%s", text)
		}
	})
}

func TestHints_NameFromDiskForAnotherAppliancesReadOnlyDisk(t *testing.T) {
	withUncheckedCluster(t, 1, func(f *cluster) {
		a := f.nodes[0]
		a.halt()
		a.volume.owner = "another"
		a.volume.readOnly = true
		a.start()
		time.Sleep(time.Minute)
		const list = "sudo btrmesh replica list --from-disk /fake/tank"
		_, adoptErr := a.AdoptPool(a.ctx(), control.AdoptPool{Pool: "tank"})
		_, restoreErr := a.RestoreReplica(a.ctx(), control.RestoreReplica{Replica: "docs@nas-b", As: "docs"})
		for _, err := range []error{adoptErr, restoreErr} {
			if err == nil || !slices.Contains(control.AsError(err).Hints, list) {
				t.Errorf("error %+v lacks the hint %q", err, list)
			}
		}
		if len(a.hintsWith(list)) == 0 {
			t.Errorf("the hints of the status are %q", a.hintsWith(""))
		}
	})
}

func TestShares_ExplainAPoolThatIsOneSubvolume(t *testing.T) {
	withUncheckedCluster(t, 1, func(f *cluster) {
		a := f.nodes[0]
		a.halt()
		a.volume.partial = true
		a.start()
		ctx, silences := control.WithSilences(a.ctx())
		_, err := a.Shares(ctx, control.Where{})
		a.check(err)
		if got := silences(); len(got) != 1 || !strings.Contains(got[0].Reason, "mount -o subvolid=5") {
			t.Errorf("notes are %+v", got)
		}
	})
}

func TestTask_AdvisesNoTaskForContainerLayers(t *testing.T) {
	withPair(t, 60, func(_ *cluster, a, _ *member, task string) {
		a.newShare("photos/docker/btrfs/subvolumes/aaa", nil)
		time.Sleep(2 * time.Minute)
		shown, err := a.Task(a.ctx(), control.TaskRequest{Task: task})
		a.check(err)
		if len(shown.Warnings) > 0 {
			t.Errorf("warnings are %+v", shown.Warnings)
		}
		a.wantHints()
	})
}

func TestPromote_KnowsOfACompletedHandover(t *testing.T) {
	withQuickStart(t, func(_ *cluster, a, b *member) {
		req := control.PromoteReplica{Replica: "docs@nas-a", Dry: control.Dry{DryRun: true}}
		before, err := b.PromoteReplica(b.ctx(), req)
		b.check(err)
		a.handOver("docs-nas-b")
		after, err := b.PromoteReplica(b.ctx(), req)
		b.check(err)
		if before.HandedOver || !after.HandedOver {
			t.Errorf("handed over: %t before and %t after the handover", before.HandedOver, after.HandedOver)
		}
	})
}

func TestDeleteReplica_SeesTheShareOfAnArchivedTask(t *testing.T) {
	withPair(t, 60, func(_ *cluster, a, b *member, task string) {
		time.Sleep(5 * time.Second)
		stop(a, task)
		_, err := a.ArchiveTask(a.ctx(), control.TaskRequest{Task: task})
		a.check(err)
		isLastCopy := func() bool {
			time.Sleep(time.Minute)
			plan, err := b.DeleteReplica(b.ctx(), control.DeleteReplica{Replica: "photos@nas-a", Dry: control.Dry{DryRun: true}})
			b.check(err)
			return plan.LastCopy
		}
		if isLastCopy() {
			t.Error("the replica is called the last copy while its share exists")
		}
		a.deleteShares("photos")
		if !isLastCopy() {
			t.Error("the replica of a deleted share is not called the last copy")
		}
	})
}

func TestCreateSnapshot_SaysHowToPinItOnEachTarget(t *testing.T) {
	withQuickStart(t, func(_ *cluster, a, b *member) {
		a.write("docs", map[string]string{"letter": "signed"})
		created, err := a.CreateSnapshot(a.ctx(), control.CreateSnapshot{Share: "docs", PinTerms: control.PinTerms{Note: "for tax"}})
		a.check(err)
		name := created.Snapshots[0]
		want := []string{"on nas-b: sudo btrmesh snapshot pin docs@nas-a " + name + " --note 'for tax'"}
		if !slices.Equal(created.Hints, want) {
			t.Errorf("hints are %q, want %q", created.Hints, want)
		}
		time.Sleep(time.Minute)
		_, err = b.PinSnapshot(b.ctx(), control.PinSnapshot{Share: "docs@nas-a", Snapshot: name})
		b.check(err)
	})
}

func TestHints_LeadFromARefusedRunToFailback(t *testing.T) {
	withQuickStart(t, func(_ *cluster, a, b *member) {
		a.halt()
		time.Sleep(time.Minute)
		b.succeeds(b.tryFailover(a))
		a.start()
		a.write("docs", map[string]string{"letter": "late"})
		time.Sleep(11 * time.Minute)
		runs, err := a.TaskHistory(a.ctx(), control.HistoryRequest{Task: "docs-nas-b", Failed: true})
		a.check(err)
		want := []string{"on nas-b: sudo btrmesh handover docs --to nas-a", "on nas-a: sudo btrmesh failback docs --from nas-b"}
		if len(runs) == 0 || !slices.Equal(runs[0].Error.Hints, want) {
			t.Errorf("the failed runs are %+v, want the hints %q", runs, want)
		}
	})
}

func TestStatus_SaysThatAllSharesAreHandedOver(t *testing.T) {
	withQuickStart(t, func(_ *cluster, a, b *member) {
		a.handOverAll(b)
		time.Sleep(time.Minute)
		for _, m := range []*member{a, b} {
			if got := m.overview().Verdict.Text; !strings.Contains(got, "read-only until a failover") {
				t.Errorf("the verdict on %s is %q", m.name, got)
			}
		}
	})
}
