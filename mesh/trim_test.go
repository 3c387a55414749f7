package mesh

import (
	"slices"
	"testing"
	"time"
)

func TestHistory_TrimKeepsNewestRuns(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		a.changeFor(5*time.Minute + 5*time.Second)
		for _, m := range []*member{a, b} {
			if err := m.store.TrimRuns(2); err != nil {
				f.t.Fatal(err)
			}
		}
		sent, received := a.history(task), b.received("photos@nas-a")
		if len(sent) != 2 || !slices.Equal(sent, received) || sent[1] != "6 incremental ok" {
			f.t.Errorf("source history = %q, target history = %q", sent, received)
		}
	})
}
