package loss

import (
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state/task"
)

func TestSharesBehind(t *testing.T) {
	moved := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	docs := func(change func(*inventory.Task)) inventory.Task {
		one := inventory.Task{Kind: lifecycle.Replicate, Phase: task.Active, Key: "docs", Base: btrfs.UUID{1}, AsOf: moved}
		change(&one)
		return one
	}
	current := docs(func(*inventory.Task) {})
	older := docs(func(t *inventory.Task) { t.AsOf = moved.Add(-time.Second) })
	for name, c := range map[string]struct {
		tasks []inventory.Task
		want  int
	}{
		"current":           {[]inventory.Task{current}, 0},
		"older":             {[]inventory.Task{older, older}, 1},
		"current elsewhere": {[]inventory.Task{older, current}, 0},
		"failed":            {[]inventory.Task{docs(func(t *inventory.Task) { t.Behind = true })}, 1},
		"never copied":      {[]inventory.Task{docs(func(t *inventory.Task) { t.Base = btrfs.UUID{} })}, 1},
		"only local":        {[]inventory.Task{older, docs(func(t *inventory.Task) { t.Kind = lifecycle.Local })}, 1},
		"only filtered":     {[]inventory.Task{older, docs(func(t *inventory.Task) { t.Settings.Ignore = "*.iso" })}, 1},
		"the replica's own": {[]inventory.Task{older, docs(func(t *inventory.Task) { t.Key = "photos"; t.Behind = true })}, 0},
	} {
		if got := SharesBehind(c.tasks, "photos", moved); len(got) != c.want {
			t.Errorf("%s: got %d shares, want %d", name, len(got), c.want)
		}
	}
}
