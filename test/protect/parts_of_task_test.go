package protect

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestTask_IncludesPartsUntilTheyAreArchived(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
		added, err := a.AddTask(a.Ctx(), control.AddTask{Share: "photos", To: b.Name, EverySeconds: 600})
		a.Check(err)
		if len(added.Nested) != 1 || added.Nested[0].EverySeconds != 600 {
			a.T.Errorf("the parts have the tasks %+v", added.Nested)
		}
		a.NewShare("photos/raw/later", map[string]string{"two": "2"})
		a.Cluster.Advance(11 * time.Minute)
		b.WantFile(b.NewestPath("photos/raw@nas-a"), "negative", "1")
		b.WantFile(b.NewestPath("photos/raw/later@nas-a"), "two", "2")

		a.ReplaceDisk()
		a.Check(a.RecoverAll())
		a.NewShare("photos/new", map[string]string{"three": "3"})
		a.Cluster.Advance(11 * time.Minute)
		b.WantFile(b.NewestPath("photos/new@nas-a"), "three", "3")

		_, err = a.ArchiveTask(a.Ctx(), control.TaskRequest{Task: "photos-new-nas-b"})
		a.Check(err)
		a.Cluster.Advance(11 * time.Minute)
		a.WantTasks("photos-nas-b photos-raw-later-nas-b photos-raw-nas-b")
	})
}

func TestTaskAdd_DryRunGivesTheSameWarnings(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
		for _, req := range []control.AddTask{{Share: "photos", LocalOnly: true}, {Share: "photos", To: b.Name}} {
			dry := req
			dry.DryRun = true
			planned := addWithParts(a, dry).Warnings
			if got := addWithParts(a, req).Warnings; !slices.Equal(planned, got) || (len(got) > 0) != req.LocalOnly {
				a.T.Errorf("%+v warns %q, and its dry run %q", req, got, planned)
			}
		}
	})
}

func addWithParts(a *meshtest.Member, req control.AddTask) control.TaskChange {
	a.T.Helper()
	req.EverySeconds = cmp.Or(req.EverySeconds, 600)
	added, err := a.AddTask(a.Ctx(), req)
	a.Check(err)
	return added
}

// wantEnabled checks the sorted names of the enabled tasks.
func wantEnabled(a *meshtest.Member, want ...string) {
	a.T.Helper()
	var got []string
	for _, t := range a.Recorded().Tasks {
		if t.Enabled {
			got = append(got, t.Name)
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		a.T.Errorf("the enabled tasks are %q, want %q", got, want)
	}
}

func TestTask_PartsFollowCommandsUntilTheOwnerChangesThem(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
		const outer, raw, private = "photos-nas-b", "photos-raw-nas-b", "photos-private-nas-b"
		a.NewShare("photos/private", nil)
		addWithParts(a, control.AddTask{Share: "photos", To: b.Name})
		_, err := a.ArchiveTask(a.Ctx(), control.TaskRequest{Task: private})
		a.Check(err)

		a.Set(outer, `{"every_seconds":120}`)
		if got := a.Shown(raw).EverySeconds; got != 120 {
			a.T.Errorf("the part runs every %d seconds", got)
		}
		meshtest.DisableTask(a, outer)
		wantEnabled(a)
		if said := fmt.Sprintf("%+v", a.Overview()); strings.Contains(said, "task enable "+raw) || !strings.Contains(said, "task enable "+outer) {
			a.T.Errorf("status does not suggest the outer task alone: %s", said)
		}

		preview, err := a.ArchiveTask(a.Ctx(), control.TaskRequest{Task: outer, DryRun: true})
		if err != nil || !strings.Contains(fmt.Sprint(preview.Plan.Facts), raw) {
			a.T.Errorf("the preview is %+v, %v", preview.Plan, err)
		}
		_, err = a.ArchiveTask(a.Ctx(), control.TaskRequest{Task: outer})
		a.Check(err)
		a.WantTasks("")
		_, err = a.EnableTask(a.Ctx(), control.TaskRequest{Task: outer})
		a.Check(err)
		a.Cluster.Advance(11 * time.Minute)
		wantEnabled(a, outer, raw)

		a.Set(raw, `{"every_seconds":900}`)
		meshtest.DisableTask(a, outer)
		wantEnabled(a, raw)
	})
}

func TestTask_ScriptMayAddThePartsItself(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
		addWithParts(a, control.AddTask{Share: "photos", To: b.Name})
		req := control.AddTask{Share: "photos/raw", To: b.Name, Name: "raw", EverySeconds: 900}
		addWithParts(a, req)
		a.Cluster.Advance(16 * time.Minute)
		wantEnabled(a, "photos-nas-b", "raw")
		if got := a.Shown("raw").EverySeconds; got != 900 {
			a.T.Errorf("the part runs every %d seconds", got)
		}
		b.WantFile(b.NewestPath("photos/raw@nas-a"), "negative", "1")
		_, err := a.AddTask(a.Ctx(), req)
		meshtest.WantCode(a.T, err, problem.CodeTaskExists)
	})
}

func TestTask_LocalOnlyIncludesParts(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, _, _ *meshtest.Member) {
		preview := addWithParts(a, control.AddTask{Share: "photos", LocalOnly: true, DryRun: true})
		if !strings.Contains(fmt.Sprint(preview.Plan.Facts), "raw") {
			a.T.Errorf("the preview omits the part: %+v", preview.Plan)
		}
		addWithParts(a, control.AddTask{Share: "photos", LocalOnly: true})
		a.NewShare("photos/later", map[string]string{"two": "2"})
		a.Cluster.Advance(21 * time.Minute)
		a.Check(a.RestoreAs(control.RestoreShare{Share: "photos", As: "copy"}))
		a.WantFile("copy/raw", "negative", "1")
		a.WantFile("copy/later", "two", "2")
	})
}

func TestDrain_KeepsSendingAPartUntilItHasMoved(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, c *meshtest.Member) {
		addWithParts(a, control.AddTask{Share: "photos", To: b.Name})
		a.WantSynced()
		a.Write("photos/raw", map[string]string{"large": meshtest.Blob(1, 4<<20)})
		meshtest.Allow(a.T, c, control.AllowPool{QuotaBytes: 2 << 20})
		_, err := a.Drain(a.Ctx(), control.DrainAppliance{Appliance: b.Name, To: c.Name})
		a.Check(err)
		a.Cluster.Advance(21 * time.Minute)
		a.Write("photos/raw", map[string]string{"negative": "2"})
		a.Cluster.Advance(11 * time.Minute)
		b.WantFile(b.NewestPath("photos/raw@nas-a"), "negative", "2")
	})
}

func TestApply_IncludesPartsAsExported(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, _, _ *meshtest.Member) {
		const table = "[[task]]\nshare = \"photos\"\nevery = \"10m\"\n"
		a.WantApplied(control.Apply{TOML: table + "to = \"nas-b\"\n" + table + "to = \"nas-c\"\nrecursive = false\n"}, 2)
		a.Cluster.Advance(11 * time.Minute)
		wantEnabled(a, "photos-nas-b", "photos-nas-c", "photos-raw-nas-b")
		wantExport := func(tables, alone int) {
			a.T.Helper()
			text := a.MustExport()
			if strings.Count(text, "[[task]]") != tables || strings.Count(text, "recursive = false") != alone {
				a.T.Errorf("want %d tasks, of which %d are not recursive:\n%s", tables, alone, text)
			}
		}
		wantExport(2, 1)
		_, err := a.ArchiveTask(a.Ctx(), control.TaskRequest{Task: "photos-raw-nas-b"})
		a.Check(err)
		wantExport(2, 1)
	})
}

func TestTaskAdd_PreviewCountsTheParts(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
		a.Write("photos/raw", map[string]string{"large": meshtest.Blob(1, 2<<20)})
		a.NewShare("photos/raw/deep", map[string]string{"large": meshtest.Blob(2, 2<<20)})
		a.NewShare("photos/sent", map[string]string{"large": meshtest.Blob(3, 2<<20)})
		a.Add("photos/sent", b, 600)
		req := control.AddTask{Share: "photos", To: b.Name, DryRun: true}
		plan := addWithParts(a, req).Plan
		if got := *plan.Task.EstimateBytes; got < 4<<20 || got >= 5<<20 {
			a.T.Errorf("the estimate is %d bytes, want about 4 MiB", got)
		}
		if said := fmt.Sprint(plan.Facts); !strings.Contains(said, "raw/deep") || strings.Contains(said, "sent") {
			a.T.Errorf("the preview names the wrong parts: %s", said)
		}
		meshtest.Allow(a.T, b, control.AllowPool{QuotaBytes: 3 << 20})
		if addWithParts(a, req).Plan.Refused == nil {
			a.T.Error("the preview does not say that the parts exceed the quota")
		}
	})
}

func TestStatus_PausedShareIsNotSafeBecauseItsPartIs(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
		addWithParts(a, control.AddTask{Share: "photos", To: b.Name})
		a.WantSynced()
		meshtest.DisableTask(a, "photos-nas-b")
		_, err := a.EnableTask(a.Ctx(), control.TaskRequest{Task: "photos-raw-nas-b"})
		a.Check(err)
		a.Cluster.Advance(11 * time.Minute)
		v := a.Overview().Verdict
		if headline := cmp.Or(v.Headline, v.Text); !strings.HasPrefix(headline, "share photos is paused; it was last copied ") {
			a.T.Errorf("the headline is %q", headline)
		}
	})
}
