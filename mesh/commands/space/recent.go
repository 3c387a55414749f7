package space

import (
	"context"
	"slices"
	"sync"
	"time"
)

const (
	// recentMaxAge is the life of a survey if no run has changed a pool.
	recentMaxAge = time.Hour
	// restFactor limits the load of repeated surveys: the next one waits this many times as long as the last one took.
	restFactor = 100
)

// Surveyed is the use of a pool at one time.
type Surveyed struct {
	Pool
	At time.Time
}

// survey is the last Report of all shares. It is safe for concurrent use.
type survey struct {
	requests chan struct{} // has room for one

	mu       sync.Mutex
	pools    []Surveyed
	at       time.Time
	took     time.Duration
	outdated bool
	finished chan struct{} // closed when the requested survey ends; nil if none is requested
}

// Outdate notes that a run has changed the use of a pool.
func (svc *Service) Outdate() {
	svc.survey.mu.Lock()
	defer svc.survey.mu.Unlock()
	svc.survey.outdated = true
}

// Recent is like Report for all shares, but returns the last result, and waits only briefly if a new one
// is due. It reports whether that one is still under way. A pool that cannot be measured now keeps its
// earlier result.
func (svc *Service) Recent(ctx context.Context, wait time.Duration) (pools []Surveyed, measuring bool) {
	s := &svc.survey
	if finished := s.requestIfDue(); finished != nil {
		select {
		case <-finished:
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pools, s.finished != nil
}

// requestIfDue returns a channel to wait on if it has requested a survey, and nil otherwise.
func (s *survey) requestIfDue() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	age := time.Since(s.at)
	isDue := age >= recentMaxAge || (s.outdated && age >= restFactor*s.took)
	if !isDue || s.finished != nil {
		return nil
	}
	s.outdated = false
	s.finished = make(chan struct{})
	s.requests <- struct{}{}
	return s.finished
}

// ServeRecent makes the surveys that Recent requests, until ctx is done.
func (svc *Service) ServeRecent(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-svc.survey.requests:
		}
		began := time.Now()
		listing, err := svc.Report(ctx, "")
		if err != nil && ctx.Err() == nil {
			svc.Log.Warn("space not measured", "err", err)
		}
		svc.survey.finish(listing.Items, began, svc.Now())
	}
}

func (s *survey) finish(measured []Pool, began, date time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.at = time.Now()
	s.took = s.at.Sub(began)
	pools := slices.DeleteFunc(slices.Clone(s.pools), func(old Surveyed) bool {
		return slices.ContainsFunc(measured, func(p Pool) bool { return p.Appliance == old.Appliance && p.Name == old.Name })
	})
	for _, p := range measured {
		pools = append(pools, Surveyed{p, date})
	}
	s.pools = pools
	close(s.finished)
	s.finished = nil
}
