package protect

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/test/support/meshtest"
)

func forget(m *meshtest.Member, share string, dry bool) control.Tidied {
	m.T.Helper()
	done, err := m.Forget(m.Ctx(), control.Forget{Share: share, DryRun: dry})
	m.Check(err)
	return done
}

//test:full
func TestForgetShare_TakesOneCommandOnEachAppliance(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.MustAddVault("usb")
		a.MustProtect(meshtest.HourlyTo("usb"))
		a.WantSynced()
		_, err := b.Forget(b.Ctx(), control.Forget{Share: "photos@nas-a"})
		meshtest.WantError(t, err, problem.CodeReplicaNeeded, "share forget photos")
		_, err = a.Forget(a.Ctx(), control.Forget{Share: "photos/raw"})
		meshtest.WantError(t, err, problem.CodeUsage, "part of photos")

		before := a.MustExport()
		would := forget(a, "photos", true)
		if a.MustExport() != before {
			t.Error("the dry run changed the configuration")
		}
		done := forget(a, "photos", false)
		if len(done.Deleted) != 2 || len(would.Deleted) != 2 || len(done.Tasks) != 4 || len(done.Policies) != 2 {
			t.Errorf("the dry run was %+v, and the result is %+v", would, done)
		}
		if next := done.Next; !slices.Equal(next.Strings(), []string{"next, on nas-b: sudo btrmesh share forget photos@nas-a"}) {
			t.Errorf("the next steps are %q", next)
		}
		forget(b, "photos@nas-a", false)

		a.Cluster.Advance(10 * time.Minute)
		a.WantSynced()
		a.WantTasks("docs-nas-b docs-usb")
		a.WantFile("photos/raw", "two", "good")
		b.WantReplicas("docs")
		replicas, err := a.Replicas(a.Ctx(), control.Where{})
		a.Check(err)
		if len(replicas) != 1 || replicas[0].Share != "docs" || len(a.SnapshotsOf()) != 1 {
			t.Errorf("nas-a keeps %+v and %+v", replicas, a.SnapshotsOf())
		}
		a.WantQuiet()
		b.WantQuiet()
		if lines := (say.Style{}).Verdict(a.Overview().Verdict, time.Now()); !slices.Equal(lines[1:], []string{"left out on purpose: tank:photos"}) {
			t.Errorf("status says %q", lines)
		}
		a.Browse().WantText("/", "Left out")
		if forget(a, "photos", false).ChangesAnything() {
			t.Error("a repetition has changed something")
		}

		a.MustProtect(control.SetPolicy{}, "photos")
		a.WantSynced()
	})
}

func TestForgetShare_AdvisesToExcludeAPartOnlyOnce(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		_, err := a.Forget(a.Ctx(), control.Forget{Share: "photos/raw"})
		meshtest.WantError(t, err, problem.CodeUsage, "exclude it")
		a.MustProtect(control.SetPolicy{Exclude: []string{"photos/raw"}})
		_, err = a.Forget(a.Ctx(), control.Forget{Share: "photos/raw"})
		meshtest.WantError(t, err, problem.CodeUsage, "no task copies it")
	})
}

func TestForgetShare_KeepsPinnedSnapshots(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		name := b.NewestName(a, "photos/raw")
		_, err := b.PinSnapshot(b.Ctx(), control.PinSnapshot{Share: "photos/raw@nas-a", Snapshot: name})
		b.Check(err)
		forget(a, "photos", false)
		if done := forget(b, "photos@nas-a", false); len(done.Deleted) > 0 || !strings.Contains(done.Kept[0].Reason.String(), "photos/raw@nas-a") {
			t.Errorf("the result is %+v", done)
		}
		b.WantFile(b.NewestPath("photos@nas-a"), "one", "good")

		a.Write("photos", map[string]string{"later": "new"})
		a.MustProtect(control.SetPolicy{}, "photos")
		a.WantSynced()
		b.WantFile(b.NewestPath("photos@nas-a"), "later", "new")
	})
}

func TestForgetShare_SaysThatADeletedShareHasNoOtherCopy(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.DeleteShares("docs")
		forget(a, "docs", false)
		if would := forget(b, "docs@nas-a", true); len(would.Deleted) != 1 || !would.Deleted[0].LastCopy {
			t.Errorf("the dry run is %+v", would)
		}
		a.Cluster.Advance(10 * time.Minute)
		a.WantQuiet()
	})
}

func TestForgetShare_WarnsOfTheLastWholeCopy(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.MustAddVault("usb")
		filtered := meshtest.HourlyTo("usb")
		filtered.Set.Ignore = new("*.iso")
		a.MustProtect(filtered)
		a.WantSynced()
		if facts := fmt.Sprint(forget(a, "docs", true).Plan.Facts); strings.Contains(facts, "leave out") {
			t.Errorf("nas-b keeps a whole copy, but the plan is %s", facts)
		}
		_, err := a.RemovePolicy(a.Ctx(), control.RemovePolicy{Policy: "everything"})
		a.Check(err)
		if facts := fmt.Sprint(forget(b, "docs@nas-a", true).Plan.Facts); !strings.Contains(facts, "the other copies leave out *.iso") {
			t.Errorf("the plan is %s", facts)
		}
		if done := forget(b, "docs@nas-a", false); len(done.Deleted) != 1 || done.Deleted[0].LeftOutElsewhere != "*.iso" {
			t.Errorf("the result is %+v", done)
		}
	})
}
