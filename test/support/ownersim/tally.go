package ownersim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// Tally counts operations and checks across simulations. The zero value is ready
// to use, and it is safe for concurrent use.
type Tally struct {
	mu     sync.Mutex
	counts map[string]int
}

func (t *Tally) add(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts == nil {
		t.counts = map[string]int{}
	}
	t.counts[name]++
}

// String lists the counts, one per line.
func (t *Tally) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(t.counts)) {
		fmt.Fprintf(&b, "\n%7d %s", t.counts[name], name)
	}
	return b.String()
}
