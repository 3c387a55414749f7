package mesh

import (
	"context"
	"slices"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

// requestTree requests a run of photos-nas-b and returns the runs of its nested subvolumes.
func (m *member) requestTree() []control.RunStarted {
	m.t.Helper()
	started, err := m.RunTask(m.ctx(), control.RunTask{Task: "photos-nas-b"})
	m.check(err)
	if started.Nested == nil {
		m.t.Fatal("the answer lists no nested runs")
	}
	return *started.Nested
}

func (m *member) followRun(r control.RunStarted) error {
	ctx, cancel := context.WithTimeout(m.ctx(), time.Minute)
	defer cancel()
	return m.FollowRun(ctx, control.FollowRun{Task: r.Task, Run: r.Run}, func(control.Run) error { return nil })
}

func TestRunTask_ListsTheRunsOfNestedSubvolumes(t *testing.T) {
	for name, byPolicy := range map[string]bool{"policy": true, "tasks": false} {
		t.Run(name, func(t *testing.T) {
			withTree(t, byPolicy, func(_ *cluster, a, b, _ *member) {
				a.writeTree("2")
				for _, r := range a.requestTree() {
					a.check(a.followRun(r))
				}
				b.wantFile(b.newestPath("photos/raw@nas-a"), "version", "/raw2")
				b.wantFile(b.newestPath("photos/raw/2026@nas-a"), "version", "/raw/20262")
			})
		})
	}
}

func TestRunTask_LeavesOutDeletedSubvolume(t *testing.T) {
	withTree(t, true, func(f *cluster, a, _, _ *member) {
		a.deleteShares("photos/raw/2026")
		var names []string
		for _, r := range a.requestTree() {
			names = append(names, r.Task)
		}
		if !slices.Equal(names, []string{"photos-raw-nas-b"}) {
			f.t.Errorf("the nested runs are %q", names)
		}
	})
}

func TestFollowRun_EndsIfTheTaskIsDisabledBeforeItStarts(t *testing.T) {
	withTree(t, false, func(_ *cluster, a, _, _ *member) {
		a.set("photos-raw-nas-b", `{"window":"22:00-23:00"}`)
		queued := a.requestTree()[0]
		_, err := a.DisableTask(a.ctx(), control.DisableTask{Task: queued.Task})
		a.check(err)
		wantCode(a.t, a.followRun(queued), control.CodeTaskDisabled)
	})
}
