package state

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// rewriteTasks stores the given number of versions of each task. NextRun counts them.
func rewriteTasks(t *testing.T, s *Store, versions uint64, names ...string) {
	t.Helper()
	for i := range versions {
		for _, name := range names {
			update(t, s, func(tx *Tx) error { return tx.PutTask(Task{Name: name, NextRun: i + 1}) })
		}
	}
}

func wantTaskVersions(t *testing.T, tx *Tx, want string) {
	t.Helper()
	tasks, err := tx.Tasks()
	listed := make([]string, len(tasks))
	for i, task := range tasks {
		listed[i] = fmt.Sprint(task.Name, "=", task.NextRun)
	}
	if got := strings.Join(listed, " "); got != want || err != nil {
		t.Errorf("tasks are %q with error %v, want %q", got, err, want)
	}
}

func TestList_ReturnsTheVersionsOfItsTransaction(t *testing.T) {
	for _, versions := range []uint64{1, 2, seekAfter, seekAfter + 1, seekAfter + 2, 100} {
		t.Run(fmt.Sprint(versions), func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "state")
			s := openSmall(t, dir)
			rewriteTasks(t, s, versions, "a", "a-b", "b", "c")
			closed(t, s) // moves these versions into a table
			s = openSmall(t, dir)
			defer closed(t, s)

			changed := fmt.Sprintf("a=%d a-b=%[1]d bb=500 c=600", versions)
			err := s.View(func(earlier *Tx) error {
				update(t, s, func(tx *Tx) error {
					err := errors.Join(tx.DeleteTask("b"), tx.PutTask(Task{Name: "bb", NextRun: 500}), tx.PutTask(Task{Name: "c", NextRun: 600}))
					wantTaskVersions(t, tx, changed)
					return err
				})
				wantTaskVersions(t, earlier, fmt.Sprintf("a=%d a-b=%[1]d b=%[1]d c=%[1]d", versions))
				return s.View(func(later *Tx) error {
					wantTaskVersions(t, later, changed)
					return nil
				})
			})
			if err != nil {
				t.Fatal(err)
			}
		})
	}
}

// Badger allocates memory for each block of a table that it reads, so allocations measure the work without a clock.
func TestList_CostDoesNotGrowWithOldVersions(t *testing.T) {
	allocationsWith := func(versions uint64) float64 {
		dir := filepath.Join(t.TempDir(), "state")
		s := openSmall(t, dir)
		rewriteTasks(t, s, versions, strings.Repeat("a", 60), strings.Repeat("b", 60))
		closed(t, s)
		s = openSmall(t, dir)
		defer closed(t, s)
		uncached := func(tx *Tx) ([]Task, error) { return list[Task](tx, []byte{kindTask}) }
		return testing.AllocsPerRun(10, func() {
			if tasks, err := Read(s, uncached); len(tasks) != 2 || err != nil {
				t.Errorf("%d tasks with error %v, want 2", len(tasks), err)
			}
		})
	}
	if few, many := allocationsWith(100), allocationsWith(1000); many > 1.5*few {
		t.Errorf("a list takes %.0f allocations with 100 versions and %.0f with 1,000", few, many)
	}
}
