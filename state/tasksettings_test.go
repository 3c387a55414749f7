package state

import (
	"errors"
	"slices"
	"testing"

	"btrmesh/certs"
	"btrmesh/state/task"
)

func TestTask_FollowsItsPolicyAndPlace(t *testing.T) {
	s := memory(t)
	policy := Policy{Name: "all", Settings: task.Settings{EverySeconds: 300, KeepTarget: "last=5", Window: "22:00-06:00"}}
	follower := Task{Name: "a", Policy: "all", Target: certs.ID{1}, TargetPool: "tank", Follows: task.AllKeys &^ task.KeyWindow}
	update(t, s, func(tx *Tx) error { return errors.Join(tx.PutPolicy(policy), tx.PutTask(follower)) })
	expectAfter := func(change func(*Tx) error, want task.Settings) {
		t.Helper()
		_, revision := s.ChangedTasks(0)
		update(t, s, change)
		one := mustRead(t, s, func(tx *Tx) (Task, error) { return tx.NamedTask("a") })
		if all := mustRead(t, s, (*Tx).Tasks); one.Settings != want || all[0] != one {
			t.Errorf("got %+v and %+v, want %+v", one.Settings, all[0].Settings, want)
		}
		if changed, _ := s.ChangedTasks(revision); !slices.Equal(changed, []string{"a"}) {
			t.Errorf("the changed tasks are %v", changed)
		}
	}
	policy.Settings.EverySeconds = 600
	expectAfter(func(tx *Tx) error { return tx.PutPolicy(policy) }, task.Settings{EverySeconds: 600, KeepTarget: "last=5"})
	ofPlace := task.Settings{KeepTarget: "last=9", Window: "01:00-02:00"}.Layer(task.KeyKeepTarget | task.KeyWindow)
	want := task.Settings{EverySeconds: 600, KeepTarget: "last=9"}
	expectAfter(func(tx *Tx) error { return tx.SetPlaceSettings(follower.Place(), ofPlace) }, want)

	update(t, s, func(tx *Tx) error { return tx.ChangeTask("a", func(t *Task) { t.Enabled = true }) })
	if stored := mustRead(t, s, (*Tx).storedTasks)[0]; stored.Settings != (task.Settings{}) {
		t.Errorf("the task stores %+v", stored.Settings)
	}
	expectAfter(func(tx *Tx) error { return tx.DeletePolicy("all") }, want)
}
