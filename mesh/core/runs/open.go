package runs

import (
	"fmt"

	"btrmesh/state"
)

// Interrupted lists the runs that are neither running nor recorded as finished. An empty task selects
// all tasks.
func (rs *Set) Interrupted(store *state.Store, side state.Side, task string) ([]state.Run, error) {
	var interrupted []state.Run
	err := store.View(func(tx *state.Tx) error {
		open, err := tx.OpenRuns()
		if err != nil {
			return fmt.Errorf("read open runs: %w", err)
		}
		for _, r := range open {
			_, running := rs.Live(r)
			if !running && r.Side == side && (task == "" || r.Task == task) {
				interrupted = append(interrupted, r)
			}
		}
		return nil
	})
	return interrupted, err
}
