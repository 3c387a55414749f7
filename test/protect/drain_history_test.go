package protect

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/files/fileapi"
	"btrmesh/mesh/core/control"
	"btrmesh/state/task"
	"btrmesh/test/support/meshtest"
)

// withHistory runs test once nas-b has the versions 1 to 4 of photos, and nas-a has deleted the file "one" after the first.
func withHistory(t *testing.T, test func(a, b, c *meshtest.Member)) {
	t.Helper()
	meshtest.WithNamedTarget(t, func(f *meshtest.Cluster, a *meshtest.Member) {
		a.EditEachMinute(1, 1)
		a.Check(a.Fake.RemoveFile("photos", "one"))
		a.EditEachMinute(2, 4)
		test(a, f.Nodes[1], f.Nodes[2])
	})
}

func drainTo(a *meshtest.Member, successor string) {
	a.T.Helper()
	_, err := a.Drain(a.Ctx(), control.DrainAppliance{Appliance: "nas-b", To: successor})
	a.Check(err)
	time.Sleep(time.Minute)
}

func drainProgress(a *meshtest.Member) control.Drain {
	a.T.Helper()
	drain, err := a.Drain(a.Ctx(), control.DrainAppliance{Appliance: "nas-b", DryRun: true})
	a.Check(err)
	return drain
}

// restorePoints describes the snapshots of a replica of nas-a, with the notes of the owner's pins.
func restorePoints(holder *meshtest.Member, share string) (points []string) {
	holder.T.Helper()
	list, err := holder.Snapshots(holder.Ctx(), control.ListSnapshots{Share: share + "@nas-a"})
	holder.Check(err)
	for _, s := range list {
		point := fmt.Sprint(s.Name, s.UUID, s.TakenAt.UTC(), s.Copies[0].MissingParts)
		for _, pin := range s.Copies[0].Pins {
			if pin.Kind == control.PinManual || pin.Kind == control.PinSource {
				point += " pinned: " + pin.Note
			}
		}
		points = append(points, point)
	}
	return points
}

func wantSameHistory(b, c *meshtest.Member, share string) {
	b.T.Helper()
	if old, moved := restorePoints(b, share), restorePoints(c, share); !slices.Equal(old, moved) {
		b.T.Errorf("%s has\n%s\n%s has\n%s", b.Name, strings.Join(old, "\n"), c.Name, strings.Join(moved, "\n"))
	}
}

// removeOldHolder returns the periods that the removal names as lost.
func removeOldHolder(a, b *meshtest.Member) (lost []control.Period) {
	a.T.Helper()
	removal, err := a.RemoveAppliance(a.Ctx(), control.RemoveAppliance{Appliance: b.Name})
	a.Check(err)
	b.Halt()
	return lostPeriods(removal.History)
}

func lostPeriods(h *control.HistoryChange) (lost []control.Period) {
	if h == nil {
		return nil
	}
	for _, share := range h.Shares {
		if share.Gone != nil {
			lost = append(lost, *share.Gone)
		}
	}
	return lost
}

func wantRestored(a *meshtest.Member, path, want string) {
	a.T.Helper()
	if got, err := a.RestoredFile(fileapi.RestoreFile{Path: path}); err != nil || got != want {
		a.T.Errorf("%s contains %q, %v; want %q", path, got, err, want)
	}
}

func wantHistoryBlocked(a *meshtest.Member, reason string) control.Drain {
	a.T.Helper()
	drain := drainProgress(a)
	share := drain.Shares[0]
	if drain.Complete || share.State != control.DrainHistoryBlocked || !strings.Contains(share.Reason.String(), reason) {
		a.T.Errorf("drain = %+v, want a blocked history and %q", drain, reason)
	}
	return drain
}

//test:race
func TestDrain_MovesHistoryAndPins(t *testing.T) {
	withHistory(t, func(a, b, c *meshtest.Member) {
		held := b.Committed(a, "photos")
		for _, i := range []int{1, len(held) - 1} {
			_, err := b.PinSnapshot(b.Ctx(), control.PinSnapshot{Share: "photos@nas-a", Snapshot: held[i].Dir, Note: "tax"})
			b.Check(err)
		}
		local := len(a.SnapshotsOf())
		drainTo(a, "nas-c")
		time.Sleep(5 * time.Minute) // the runs of the source remove no pin
		wantDrain(a, control.DrainAppliance{}, control.DrainMoved, "nas-c")
		wantSameHistory(b, c, "photos")
		for _, got := range c.Committed(a, "photos")[:len(held)-1] {
			if got.Parent.IsZero() {
				t.Errorf("%s was sent whole", got.Dir)
			}
		}
		if now := len(a.SnapshotsOf()); now != local {
			t.Errorf("the source has %d snapshots, and had %d", now, local)
		}

		if lost := removeOldHolder(a, b); len(lost) > 0 {
			t.Errorf("the removal loses %+v", lost)
		}
		wantRestored(a, "photos/one", "1")
		a.EditEachMinute(5, 5)
		c.WantVersions(a, "- 1 2 3 4 5")
		a.WantQuiet()
		c.WantQuiet()
	})
}

func TestDrain_MovesDeletedFiles(t *testing.T) {
	withHistory(t, func(a, b, c *meshtest.Member) {
		a.MustEditPolicy(control.SetPolicy{Name: "everything", Set: task.Patch{KeepTarget: new("last=1,daily=30")}})
		a.Write("photos", map[string]string{"brief": "draft"})
		time.Sleep(time.Minute)
		a.Check(a.Fake.RemoveFile("photos", "brief"))
		a.EditEachMinute(5, 6)
		for _, got := range b.Committed(a, "photos") {
			if files, _ := b.Fake.FilesOf(got.UUID); files["brief"] != "" {
				t.Fatalf("%s still has the file", got.Dir)
			}
		}
		drainTo(a, "nas-c")
		wantDrain(a, control.DrainAppliance{}, control.DrainMoved, "nas-c")
		removeOldHolder(a, b)
		wantRestored(a, "photos/brief", "draft")
	})
}

func TestDrain_HistoryResumesAfterCrashesBesideNewRuns(t *testing.T) {
	for _, victim := range []int{0, 1, 2} {
		t.Run(fmt.Sprint(victim), func(t *testing.T) {
			withHistory(t, func(a, b, c *meshtest.Member) {
				c.Volume.SlowCommits(4 * time.Second)
				_, err := a.Drain(a.Ctx(), control.DrainAppliance{Appliance: "nas-b", To: "nas-c"})
				a.Check(err)
				for len(c.Committed(a, "photos")) < 3 {
					time.Sleep(time.Second)
				}
				if drain := drainProgress(a); drain.Complete || drain.Shares[0].SnapshotsLeft == 0 {
					t.Errorf("half-way, the drain is %+v", drain)
				}
				a.Cluster.Nodes[victim].Crash()
				a.Cluster.Nodes[victim].Start()
				a.EditEachMinute(5, 7)
				time.Sleep(time.Minute)
				wantDrain(a, control.DrainAppliance{}, control.DrainMoved, "nas-c")
				c.WantVersions(a, "- 1 2 3 4 5 6 7")
				a.WantReplicas("")
				for _, m := range []*meshtest.Member{a, b, c} {
					m.WantQuiet()
				}
			})
		})
	}
}

func TestDrain_FillsTheGapsOfSecondHolder(t *testing.T) {
	withHistory(t, func(a, b, c *meshtest.Member) {
		second := a.Add("photos", c, 60)
		time.Sleep(10 * time.Second)
		meshtest.DisableTask(a, second)
		a.EditEachMinute(5, 6)
		_, err := a.EnableTask(a.Ctx(), control.TaskRequest{Task: second})
		a.Check(err)
		a.MustEditPolicy(control.SetPolicy{Name: "everything", Enabled: new(false)})
		a.EditEachMinute(7, 7)
		keep := a.Shown(second).KeepTarget
		a.Set(second, `{"keep_target": "last=3"}`)

		wantHistoryBlocked(a, "nas-c keeps a shorter history") // the preview knows that too
		drainTo(a, "nas-c")
		drain := wantHistoryBlocked(a, "nas-c keeps a shorter history")
		if hint := drain.Shares[0].Hint.String(); !strings.Contains(hint, "task edit "+second+" --keep-target "+keep) {
			t.Errorf("the hint is %q", hint)
		}
		if len(lostPeriods(drain.History)) == 0 {
			t.Errorf("the drain names no period: %+v", drain.History)
		}

		a.Set(second, fmt.Sprintf(`{"keep_target": %q}`, keep))
		time.Sleep(time.Minute)
		wantDrain(a, control.DrainAppliance{}, control.DrainMoved, "nas-c")
		c.WantVersions(a, "- 1 2 3 4 5 6 7")
	})
}

func TestDrain_MovesHistoryOfParts(t *testing.T) {
	meshtest.WithTree(t, true, func(f *meshtest.Cluster, a, b, c *meshtest.Member) {
		first := b.NewestName(a, "photos")
		for _, version := range []string{"2", "3"} {
			a.WriteTree(version)
			f.Advance(6 * time.Minute)
		}
		c.Grant(a)
		drainTo(a, "nas-c")
		if drain := drainProgress(a); !drain.Complete {
			t.Fatalf("drain = %+v", drain)
		}
		for _, part := range meshtest.TreeShares {
			wantSameHistory(b, c, "photos"+part)
		}
		removeOldHolder(a, b)
		a.Check(a.RestoreAs(control.RestoreShare{Share: "photos-nas-c", At: first, As: "old"}))
		a.WantTree("old", "1")
	})
}

func TestDrain_SaysThatHistoryOfAbsentHolderStays(t *testing.T) {
	withHistory(t, func(a, b, c *meshtest.Member) {
		b.Halt()
		time.Sleep(time.Minute)
		drainTo(a, "nas-c")
		wantHistoryBlocked(a, "nas-b or its pool is offline")
		preview, err := a.RemoveAppliance(a.Ctx(), control.RemoveAppliance{Appliance: "nas-b", Lost: true, DryRun: true})
		a.Check(err)
		wantWords(t, textOf(preview.Plan), "nas-b:tank cannot be read", "nas-b:tank last reported snapshots from")

		b.Start()
		time.Sleep(time.Minute)
		wantDrain(a, control.DrainAppliance{}, control.DrainMoved, "nas-c")
		c.WantVersions(a, "- 1 2 3 4")
	})
}

func TestDrain_MovesHistoryAgainIntoLostReplica(t *testing.T) {
	withHistory(t, func(a, _, c *meshtest.Member) {
		drainTo(a, "nas-c")
		c.EraseReplicas()
		time.Sleep(3 * time.Minute)
		c.WantVersions(a, "- 1 2 3 4")
	})
}

func TestRemoveAppliance_NamesHistoryThatHasNotMoved(t *testing.T) {
	withHistory(t, func(a, b, _ *meshtest.Member) {
		preview, err := a.RemoveAppliance(a.Ctx(), control.RemoveAppliance{Appliance: "nas-b", DryRun: true})
		a.Check(err)
		onlyThere := len(b.Committed(a, "photos")) - len(a.SnapshotsOf())
		wantWords(t, textOf(preview.Plan), fmt.Sprintf("photos: only this place has its %d snapshots from", onlyThere))
		if lost := removeOldHolder(a, b); len(lost) != 1 {
			t.Errorf("the removal names %+v, want one period", lost)
		}
	})
}
