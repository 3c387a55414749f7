package peers

import (
	"time"

	"btrmesh/certs"
	"btrmesh/state"
	"btrmesh/stream"
)

// The checks of each peer become rarer as the mesh grows, so that their total stays about the same. Gossip
// notices a failure within seconds at any size.

const (
	// pacePeers is the number of peers that are checked at the full rate.
	pacePeers = 4
	// maxQuiet is the longest silence before a ping. Keep-alives end a silence sooner.
	maxQuiet = stream.SlowKeepAlive + 2*pollInterval
)

// pingAfter returns the silence after which one of so many peers is pinged.
func pingAfter(peers int) time.Duration {
	factor := 1 + 2*max(0, peers-pacePeers)
	return min(quietAfter*time.Duration(factor), maxQuiet)
}

// infoAfter returns the time between status queries to one of so many peers, unless it is a target.
func infoAfter(peers int) time.Duration {
	return infoInterval * time.Duration(max(peers, pacePeers)) / pacePeers
}

// IsQuiet reports whether peers are pinged so rarely that frequent keep-alives would add traffic.
func (s *Set) IsQuiet() bool { return pingAfter(len(s.Members.Snapshot().Members)-1) > quietAfter }

// targetSet caches the targets of the local tasks. It belongs to the goroutine of WatchPeers.
type targetSet struct {
	ids    map[certs.ID]bool
	readAt time.Time
}

// isTarget reports whether a task sent to the peer within the last infoInterval.
func (s *Set) isTarget(id certs.ID) bool {
	if time.Since(s.targets.readAt) < infoInterval {
		return s.targets.ids[id]
	}
	tasks, err := state.Read(s.Store, (*state.Tx).Tasks)
	if err != nil {
		s.Log.Error("cannot list the targets of tasks", "err", err)
	}
	s.targets = targetSet{ids: map[certs.ID]bool{}, readAt: time.Now()}
	for _, t := range tasks {
		if t.Enabled {
			s.targets.ids[t.Target] = true
		}
	}
	return s.targets.ids[id]
}
