package protect

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

// hasCopyOf reports whether a snapshot of a share on b has a file.
func hasCopyOf(a, b *meshtest.Member, share, file string) bool {
	return slices.ContainsFunc(b.Committed(a, share), func(got receive.Received) bool {
		files, err := b.Fake.FilesOf(got.UUID)
		b.Check(err)
		return files[file] != ""
	})
}

// keepWorking changes a share three times, and waits for each run.
func keepWorking(a *meshtest.Member, share string) {
	for i := range 3 {
		a.Write(share, map[string]string{"log": strconv.Itoa(i)})
		time.Sleep(2 * time.Minute)
	}
}

//test:full
func TestRetention_KeepsFilesThatMovedIntoAPausedPart(t *testing.T) {
	for name, c := range map[string]struct {
		part      string
		isNewer   bool // the file is written during the pause
		isDeleted bool // the pause ends with the deletion of the part
	}{
		"part":         {part: "photos/raw"},
		"newer file":   {part: "photos/raw", isNewer: true},
		"inner part":   {part: "photos/raw/2026"},
		"part deleted": {part: "photos/raw/2026", isDeleted: true},
	} {
		t.Run(name, func(t *testing.T) {
			meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
				if c.part != "photos/raw" {
					a.NewShare(c.part, map[string]string{"version": "1"})
				}
				tasks := map[string]string{}
				for _, share := range slices.Compact([]string{"photos", "photos/raw", c.part}) {
					tasks[share] = a.Add(share, b, 60)
					a.Set(tasks[share], `{"keep_source":1,"keep_target":"1"}`)
				}
				if !c.isNewer {
					a.Write("photos", map[string]string{"moved": "only copy"})
				}
				keepWorking(a, "photos")
				meshtest.DisableTask(a, tasks[c.part])
				if c.isNewer {
					keepWorking(a, "photos")
					a.Write("photos", map[string]string{"moved": "only copy"})
					keepWorking(a, "photos")
				}
				if n := len(b.Committed(a, "photos")); n != 1 {
					a.T.Errorf("%d snapshots stay for a part that has not changed", n)
				}

				a.Write(c.part, map[string]string{"moved": "only copy"})
				a.Check(a.Fake.RemoveFile("photos", "moved"))
				keepWorking(a, "photos")
				if n := len(b.Committed(a, "photos")); n != 2 || !hasCopyOf(a, b, "photos", "moved") {
					a.T.Fatalf("%d snapshots stay, want the newest and the last with the file: %s", n, a.KeptBy("photos"))
				}
				if kept := a.KeptBy("photos"); !strings.Contains(kept, "part not copied") {
					a.T.Errorf("the snapshots are kept by %s", kept)
				}

				if c.isDeleted {
					a.DeleteShares(c.part)
					keepWorking(a, "photos")
				} else {
					_, err := a.EnableTask(a.Ctx(), control.TaskRequest{Task: tasks[c.part]})
					a.Check(err)
				}
				a.Cluster.Advance(5 * time.Minute)
				if kept := a.KeptBy("photos"); strings.Contains(kept, "part not copied") {
					a.T.Errorf("after the pause, the snapshots are kept by %s", kept)
				}
				keepWorking(a, "photos")
				if n := len(b.Committed(a, "photos")); n != 1 || hasCopyOf(a, b, c.part, "moved") == c.isDeleted {
					a.T.Errorf("%d snapshots stay after the pause: %s", n, a.KeptBy("photos"))
				}
			})
		})
	}
}

// To delete a part that was made by hand is to delete its files. The guard and retention must treat both alike.
//
//test:full
func TestRetention_DeletedPartMadeByHandEqualsDeletedFiles(t *testing.T) {
	for name, throughPart := range map[string]bool{"deleted files": false, "deleted part": true} {
		for lost, isMassChange := range map[int]bool{4: false, 50: true} {
			t.Run(name+"/"+strconv.Itoa(lost), func(t *testing.T) {
				meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
					a.NewShare("docs", meshtest.NumberedFiles(0, 2*lost, "good"))
					a.Set(a.Add("docs", b, 60), `{"keep_source":1,"keep_target":"1"}`)
					keepWorking(a, "docs")
					files := meshtest.NumberedFiles(0, lost, "good")
					var one string
					for one = range files {
						a.Check(a.Fake.RemoveFile("docs", one))
					}
					if throughPart {
						a.NewShare("docs/raw", files)
						keepWorking(a, "docs")
						if !hasCopyOf(a, b, "docs", one) {
							a.T.Fatal("the files have no copy while the part exists")
						}
						a.DeleteShares("docs/raw")
					}
					keepWorking(a, "docs")
					isKept, hasAlarm := hasCopyOf(a, b, "docs", one), len(a.Alarms()) > 0
					if isKept != isMassChange || hasAlarm != isMassChange {
						a.T.Errorf("kept is %t and the alarm %t, want both %t: %s", isKept, hasAlarm, isMassChange, a.KeptBy("docs"))
					}
				})
			})
		}
	}
}

// A later copy of a part does not replace the state that a retained snapshot lacks.
//
//test:full
func TestRetention_KeepsAFileThatWasDeletedInAPausedPart(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, _ *meshtest.Member) {
		a.Write("photos", map[string]string{"moved": "only copy"})
		a.Set(a.Add("photos", b, 60), `{"keep_source":1,"keep_target":"5"}`)
		part := a.Add("photos/raw", b, 60)
		keepWorking(a, "photos")
		meshtest.DisableTask(a, part)
		a.Write("photos/raw", map[string]string{"moved": "only copy"})
		a.Check(a.Fake.RemoveFile("photos", "moved"))
		keepWorking(a, "photos")
		keepWorking(a, "photos")
		if paused := a.Overview().Verdict.Paused; len(paused) != 1 || paused[0].Share != "photos/raw" {
			a.T.Errorf("status does not show the part as paused: %+v", a.Overview().Verdict)
		}
		a.Check(a.Fake.RemoveFile("photos/raw", "moved"))
		_, err := a.EnableTask(a.Ctx(), control.TaskRequest{Task: part})
		a.Check(err)
		a.Cluster.Advance(5 * time.Minute)
		a.WantSynced()
		if !hasCopyOf(a, b, "photos", "moved") {
			a.T.Errorf("the file has no copy, although the share had it at a retained time: %s", a.KeptBy("photos"))
		}
		keepWorking(a, "photos")
		keepWorking(a, "photos")
		if n := len(b.Committed(a, "photos")); n != 5 {
			a.T.Errorf("%d snapshots stay after the partial ones have expired: %s", n, a.KeptBy("photos"))
		}
	})
}

//test:full
func TestPin_DoesNotSpreadThroughAnUnchangedPart(t *testing.T) {
	meshtest.WithNestedShare(t, func(a, b, c *meshtest.Member) {
		a.MustProtect(control.SetPolicy{To: []string{b.Name}, Exclude: []string{"photos/raw"}, Set: task.Patch{EverySeconds: new(int64(60))}})
		a.Add("photos/raw", c, 3600)
		keepWorking(a, "photos")
		a.Pin("photos", 0)
		keepWorking(a, "photos")
		keepWorking(a, "photos")
		if kept := a.KeptBy("photos"); strings.Count(kept, "pinned with its set") > 1 {
			a.T.Errorf("the pin has spread: %s", kept)
		}
	})
}
