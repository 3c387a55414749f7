package state

import "sync"

// taskChanges records the revision at which each task last changed.
type taskChanges struct {
	mu       sync.Mutex
	revision uint64
	byName   map[string]uint64
}

func (c *taskChanges) note(names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range names {
		c.revision++
		c.byName[name] = c.revision
	}
}

// ChangedTasks returns the names of the tasks that were written or deleted, or had
// a run written, after the revision since. It also returns the current revision,
// which is 0 at Open. A transaction that begins after the call sees those changes.
func (s *Store) ChangedTasks(since uint64) (names []string, revision uint64) {
	c := s.changes
	c.mu.Lock()
	defer c.mu.Unlock()
	if since == c.revision {
		return nil, since
	}
	for name, at := range c.byName {
		if at > since {
			names = append(names, name)
		}
	}
	return names, c.revision
}

// noteTask records that the transaction changes a task or one of its runs.
func (tx *Tx) noteTask(name string) {
	if tx.tasks != nil {
		*tx.tasks = append(*tx.tasks, name)
	}
}
