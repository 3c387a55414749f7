package protect

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

const photosTable = "[[task]]\nshare = \"photos\"\nto = \"nas-b\"\n"

func archive(a *meshtest.Member, task string) {
	a.T.Helper()
	_, err := a.ArchiveTask(a.Ctx(), control.TaskRequest{Task: task})
	a.Check(err)
}

// withArchivedPart runs test once photos goes to nas-b with photos/edits, and the owner has archived the task of photos/raw.
func withArchivedPart(t *testing.T, test func(a, b, c *meshtest.Member)) {
	t.Helper()
	meshtest.WithNestedShare(t, func(a, b, c *meshtest.Member) {
		a.NewShare("photos/edits", map[string]string{"crop": "1"})
		addWithParts(a, control.AddTask{Share: "photos", To: b.Name})
		a.WantSynced()
		archive(a, "photos-raw-nas-b")
		test(a, b, c)
	})
}

func wantLeftOut(a *meshtest.Member, want ...string) {
	a.T.Helper()
	a.WantSynced()
	if v := a.Overview().Verdict; v.Level != "" || !slices.Equal(v.LeftOut, want) {
		a.T.Errorf("status says %q and leaves out %q, want safety without %q", v.Text, v.LeftOut, want)
	}
}

// wantApplied applies a document after a dry run. Both must list the same changes, with some words in them.
func wantApplied(a *meshtest.Member, document string, words ...string) {
	a.T.Helper()
	before := a.MustExport()
	preview, err := a.Apply(a.Ctx(), control.Apply{TOML: document, DryRun: true})
	a.Check(err)
	if a.MustExport() != before {
		a.T.Error("the dry run has changed the tasks")
	}
	done, err := a.Apply(a.Ctx(), control.Apply{TOML: document})
	a.Check(err)
	said := fmt.Sprint(preview.Changes)
	for _, word := range words {
		if !strings.Contains(said, word) || said != fmt.Sprint(done.Changes) {
			a.T.Errorf("the preview is %s and the result %s, want %q in both", said, done.Changes, word)
		}
	}
	a.WantApplied(control.Apply{TOML: document}, 0)
}

func TestArchive_ExcludesAPartUntilItsTaskIsEnabled(t *testing.T) {
	withArchivedPart(t, func(a, b, _ *meshtest.Member) {
		wantLeftOut(a, "tank:photos/raw")
		a.Write("photos/raw", map[string]string{"negative": "2"})
		_, err := a.EnableTask(a.Ctx(), control.TaskRequest{Task: "photos-raw-nas-b"})
		a.Check(err)
		wantLeftOut(a)
		b.WantFile(b.NewestPath("photos/raw@nas-a"), "negative", "2")
		if text := a.MustExport(); strings.Contains(text, "'raw'") {
			a.T.Errorf("the part is still excluded:\n%s", text)
		}
	})
}

func TestArchive_ExclusionSurvivesARenameAndARecovery(t *testing.T) {
	withArchivedPart(t, func(a, _, _ *meshtest.Member) {
		a.Move("photos/raw", "photos/private")
		wantLeftOut(a, "tank:photos/private")
		a.SwapDisk()
		a.Reinstall()
		a.SucceedItself(a.Cluster.Nodes[1])
		wantLeftOut(a, "tank:photos/private")
		wantEnabled(a, "photos-edits-nas-b", "photos-nas-b")
	})
}

func TestArchive_ExclusionSurvivesAFailback(t *testing.T) {
	withArchivedPart(t, func(a, b, _ *meshtest.Member) {
		a.Write("photos/raw", map[string]string{"negative": "only here"})
		a.Succeeds(a.HandOverAll(b))
		b.Succeeds(b.TryFailover(a))
		b.Succeeds(b.HandOverAll(a))
		a.Succeeds(a.TryFailback(b))
		a.WantFile("photos/raw", "negative", "only here")
		wantLeftOut(a, "tank:photos/raw")
		wantEnabled(a, "photos-edits-nas-b", "photos-nas-b")
	})
}

func TestArchive_ExclusionPassesToTheReplacementOfADrainedPlace(t *testing.T) {
	withArchivedPart(t, func(a, b, c *meshtest.Member) {
		_, err := a.Drain(a.Ctx(), control.DrainAppliance{Appliance: b.Name, To: c.Name})
		a.Check(err)
		a.Cluster.Advance(21 * time.Minute)
		wantEnabled(a, "photos-edits-nas-c", "photos-nas-c")
	})
}

func TestArchive_ExcludesAPartFromOnePlaceOnly(t *testing.T) {
	withArchivedPart(t, func(a, _, c *meshtest.Member) {
		addWithParts(a, control.AddTask{Share: "photos", To: c.Name})
		wantLeftOut(a)
		a.WantShare("photos", "safe", 2)
		c.WantFile(c.NewestPath("photos/raw@nas-a"), "negative", "1")
	})
}

func TestArchive_ExcludesNothingForADeletedPartOrAWholeShare(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
		addWithParts(a, control.AddTask{Share: "photos", To: b.Name})
		a.WantSynced()
		archive(a, "photos-nas-b")
		addWithParts(a, control.AddTask{Share: "photos", To: b.Name, Name: "again"})
		wantEnabled(a, "again", "photos-raw-nas-b")

		a.DeleteShares("photos/raw")
		archive(a, "photos-raw-nas-b")
		a.NewShare("photos/raw", map[string]string{"negative": "new"})
		wantLeftOut(a)
	})
}

func TestStatus_BringsBackTheArchivedTaskOfAPart(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
		a.Add("photos", b, 600)
		part := a.Add("photos/raw", b, 600)
		a.WantSynced()
		archive(a, part)
		if said := fmt.Sprintf("%+v", a.Overview()); !strings.Contains(said, "task enable "+part) || strings.Contains(said, "task add") {
			a.T.Errorf("status does not lead to the archived task: %s", said)
		}
	})
}

func TestExport_KeepsAnExclusionAndTheOtherParts(t *testing.T) {
	withArchivedPart(t, func(a, _, _ *meshtest.Member) {
		exported := a.MustExport()
		a.WantApplied(control.Apply{TOML: exported}, 0)
		_, table, _ := strings.Cut(exported, "[[task]]")
		table, _, _ = strings.Cut(table, "[[")
		wantApplied(a, "[[task]]"+strings.ReplaceAll(table, "nas-b", "nas-c"), "edits")
		a.NewShare("photos/later", nil)
		wantLeftOut(a, "tank:photos/raw")
		wantEnabled(a, "photos-edits-nas-b", "photos-edits-nas-c", "photos-later-nas-b", "photos-later-nas-c", "photos-nas-b", "photos-nas-c")
	})
}

func TestApply_SetsTheExclusionsOfAnExistingTask(t *testing.T) {
	withArchivedPart(t, func(a, _, _ *meshtest.Member) {
		a.NewShare("photos/edits/cache", nil)
		a.WantSynced()
		wantApplied(a, photosTable+"exclude = [\"edits/cache\"]\n", "raw", "archive photos-edits-cache-nas-b")
		wantEnabled(a, "photos-edits-nas-b", "photos-nas-b", "photos-raw-nas-b")
		wantLeftOut(a, "tank:photos/edits/cache")

		for _, keys := range []string{
			`exclude = ["../docs"]`, `exclude = ["."]`, `exclude = ["r*"]`, "recursive = false\nexclude = [\"raw\"]",
			"exclude = [\"raw\"]\n[[task]]\nshare = \"photos/raw\"\nto = \"nas-b\"",
		} {
			_, err := a.Apply(a.Ctx(), control.Apply{TOML: photosTable + keys + "\n"})
			meshtest.WantCode(a.T, err, problem.CodeUsage)
		}
	})
}

func TestApply_SwitchesRecursiveInBothDirections(t *testing.T) {
	for place, table := range map[string]string{"pool": photosTable, "local": "[[task]]\nshare = \"photos\"\nlocal-only = true\n"} {
		t.Run(place, func(t *testing.T) {
			meshtest.WithNestedShare(t, func(a, _, _ *meshtest.Member) {
				wantApplied(a, table+"every = \"10m\"\nrecursive = false\n", "add")
				outer := a.Recorded().Tasks[0].Name
				part := strings.Replace(outer, "photos", "photos-raw", 1)
				for range 2 {
					wantApplied(a, table+"recursive = true\n", "recursive false → true", "raw")
					wantEnabled(a, outer, part)
					wantApplied(a, table+"recursive = false\n", "recursive true → false", "archive "+part)
					a.Cluster.Advance(2 * time.Minute)
					wantEnabled(a, outer)
				}
			})
		})
	}
}

func TestApply_KeepsAPartWithATableOfItsOwn(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
		addWithParts(a, control.AddTask{Share: "photos", To: b.Name})
		wantApplied(a, photosTable+"recursive = false\n[[task]]\nshare = \"photos/raw\"\nto = \"nas-b\"\n", "recursive true → false")
		wantEnabled(a, "photos-nas-b", "photos-raw-nas-b")
	})
}

func TestApply_RefusesToLeavePartsOutOfAPolicysTask(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
		a.MustProtect(control.SetPolicy{To: []string{b.Name}})
		_, err := a.Apply(a.Ctx(), control.Apply{TOML: photosTable + "recursive = false\n"})
		meshtest.WantCode(a.T, err, problem.CodeUsage)
	})
}
