package state

import (
	"errors"
	"path/filepath"
	"testing"
)

func TestTasks_RepeatedListIgnoresDiscardedChanges(t *testing.T) {
	s := openSmall(t, filepath.Join(t.TempDir(), "state"))
	defer closed(t, s)
	rewriteTasks(t, s, 1, "a")
	for range 2 {
		tasks, err := Read(s, (*Tx).Tasks)
		if len(tasks) != 1 || err != nil {
			t.Fatalf("%d tasks with error %v, want 1", len(tasks), err)
		}
		tasks[0].NextRun = 7
	}
	discard := errors.New("discard")
	err := s.Update(func(tx *Tx) error {
		wantTaskVersions(t, tx, "a=1")
		if err := tx.PutTask(Task{Name: "b", NextRun: 2}); err != nil {
			return err
		}
		wantTaskVersions(t, tx, "a=1 b=2")
		return discard
	})
	if !errors.Is(err, discard) {
		t.Fatal(err)
	}
	update(t, s, func(tx *Tx) error {
		wantTaskVersions(t, tx, "a=1")
		return nil
	})
}

func TestLastEndedRun_FollowsEachCommit(t *testing.T) {
	s := openSmall(t, filepath.Join(t.TempDir(), "state"))
	defer closed(t, s)
	run := aRun(Send)
	for _, step := range []struct {
		number uint64
		state  RunState
		want   uint64 // 0: none
	}{{1, Sending, 0}, {1, Done, 1}, {2, Sending, 1}, {2, Failed, 2}} {
		run.Number = step.number
		run.State = step.state
		update(t, s, func(tx *Tx) error { return tx.PutRun(run) })
		for range 2 {
			err := s.View(func(tx *Tx) error {
				last, found, err := tx.LastEndedRun(run.Task)
				if last.Number != step.want || found != (step.want != 0) {
					t.Errorf("after %+v: got run %d, found %t", step, last.Number, found)
				}
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
		}
	}
}
