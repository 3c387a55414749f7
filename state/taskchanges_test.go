package state

import (
	"slices"
	"testing"
	"time"
)

func TestStore_ChangedTasks(t *testing.T) {
	s, err := OpenMemory()
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close() //nolint:errcheck // in memory
	var revision uint64
	for i, step := range []struct {
		update func(*Tx) error
		want   []string
	}{
		{func(tx *Tx) error { return tx.PutTask(Task{Name: "a"}) }, []string{"a"}},
		{func(tx *Tx) error { return tx.PutTask(Task{Name: "b"}) }, []string{"b"}},
		{func(*Tx) error { return nil }, nil},
		{func(tx *Tx) error { return tx.DeleteTask("a") }, []string{"a"}},
	} {
		if err := s.Update(step.update); err != nil {
			t.Fatal(err)
		}
		var got []string
		got, revision = s.ChangedTasks(revision)
		if !slices.Equal(got, step.want) {
			t.Errorf("step %d changed %v, want %v", i, got, step.want)
		}
	}
}

func TestMirror_IgnoresCommitTime(t *testing.T) {
	s, err := OpenMemory()
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close() //nolint:errcheck // in memory
	for second := range int64(3) {
		err := s.Update(func(tx *Tx) error {
			return tx.PutTask(Task{Name: "a", CommittedAt: time.Unix(second, 0)})
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if n, err := Read(s, (*Tx).changes); err != nil || n != 1 {
		t.Errorf("the mirror changed %d times (%v), want once", n, err)
	}
}
