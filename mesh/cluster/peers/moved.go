package peers

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"btrmesh/certs"
)

// Bounds of the time between two searches of the local network.
const (
	minSearchInterval = 5 * time.Second
	maxSearchInterval = 5 * time.Minute
)

// searchSchedule decides when to search for silent members. The zero value is ready to use.
type searchSchedule struct {
	silent   []certs.ID
	own      []string // the addresses of this appliance
	interval time.Duration
	next     time.Time
}

// isDue reports whether to search now. The backoff starts again when a further member falls silent, or this appliance has moved.
// That first search waits for minSearchInterval, in which the known addresses may answer.
func (s *searchSchedule) isDue(now time.Time, silent []certs.ID, own []string) bool {
	hasNewSilence := slices.ContainsFunc(silent, func(id certs.ID) bool { return !slices.Contains(s.silent, id) })
	if hasNewSilence || !slices.Equal(own, s.own) {
		s.interval = minSearchInterval
		if soon := now.Add(minSearchInterval); len(s.silent) == 0 || soon.Before(s.next) {
			s.next = soon
		}
	}
	s.silent = silent
	s.own = own
	if now.Before(s.next) {
		return false
	}
	s.next = now.Add(s.interval)
	s.interval = min(2*s.interval, maxSearchInterval)
	return true
}

// FindMoved looks for silent members on the local network until ctx is done. It sends nothing while all members answer.
//
// An announcement is only a guess, and is never stored. The connection that proves it makes the address known, like any other.
func (s *Set) FindMoved(ctx context.Context) error {
	if s.Locate == nil {
		return nil
	}
	var schedule searchSchedule
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		silent := s.silentMembers()
		if len(silent) == 0 {
			schedule = searchSchedule{}
		} else if !s.IsStarved() && schedule.isDue(time.Now(), silent, s.ListenAddresses()) {
			s.dialAnnounced(ctx)
		}
	}
}

// silentMembers returns the members that do not answer. One that rejects this appliance has answered.
func (s *Set) silentMembers() (silent []certs.ID) {
	if !s.Members.Has(s.Me) {
		return nil
	}
	for _, m := range s.Others() {
		if v := s.Get(m.ID); !v.Online && v.Rejection == "" {
			silent = append(silent, m.ID)
		}
	}
	return silent
}

// dialAnnounced searches once, and dials the silent members that are announced.
func (s *Set) dialAnnounced(ctx context.Context) {
	announced, err := s.Locate(ctx)
	if err != nil { // the announcer warns of a network without multicast
		s.Log.Debug("cannot search the local network", "err", err)
		return
	}
	var dials errgroup.Group
	dials.SetLimit(SurveyWidth)
	for _, id := range s.silentMembers() {
		if len(announced[id]) == 0 {
			continue
		}
		dials.Go(func() error {
			if err := s.Net.DialAt(ctx, id, sampleAddresses(announced[id])); err != nil {
				s.Log.Debug("no answer at the announced address", "peer", id.Short(), "err", err)
				return nil
			}
			s.Gossip.Wake()
			notify(s.poll)
			return nil
		})
	}
	_ = dials.Wait() // the goroutines return no errors
}

// sampleAddresses returns up to MostAddresses at random, so that false ones cannot hide the true one in every search.
func sampleAddresses(all []string) []string {
	all = slices.Clone(all)
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:min(len(all), MostAddresses)]
}
