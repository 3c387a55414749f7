package inventory

import (
	"context"
	"sync"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/wallclock"
	"btrmesh/stream/wire"
)

// maxWatch is the longest life of a watch. An older report is then fetched again even if its version is unchanged.
const maxWatch = time.Hour

// watch is a request to a member that stays unanswered while its report keeps a version.
type watch struct {
	version uint64
	started stamp
	cancel  context.CancelFunc
}

// Changed receives a value when a member has announced a new version of its report. Update fetches it.
func (svc *Service) Changed() <-chan struct{} { return svc.changed }

// Watch keeps a watch on each member that has sent a versioned report, until ctx is done. A watch that ends is
// replaced after the next report.
func (svc *Service) Watch(ctx context.Context) error {
	svc.watchers.expectScan(maxScanAge)
	defer svc.watchers.stall()
	var g sync.WaitGroup
	defer g.Wait()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-svc.fetched:
		}
		svc.mu.Lock()
		fetched := svc.unwatched
		svc.unwatched = map[certs.ID]bool{}
		svc.mu.Unlock()
		for id := range fetched {
			if _, isWatched := svc.watchedReport(id); isWatched {
				continue
			}
			watching, cancel := context.WithTimeout(ctx, maxWatch)
			w := &watch{version: svc.ReportOf(id).Version, started: svc.stamp(), cancel: cancel}
			if w.version == 0 {
				cancel()
				continue
			}
			svc.replaceWatch(id, w)
			g.Go(func() { svc.await(watching, id, w) })
		}
	}
}

func (svc *Service) replaceWatch(id certs.ID, w *watch) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	if previous := svc.watches[id]; previous != nil {
		previous.cancel()
	}
	svc.watches[id] = w
}

// await returns when w ends. The report keeps the times up to which w has confirmed it.
func (svc *Service) await(ctx context.Context, id certs.ID, w *watch) {
	defer w.cancel()
	result, err := svc.askWatch(ctx, id, w.version)
	if err != nil && ctx.Err() == nil {
		svc.Log.Debug("watch of a report ended", "peer", id.Short(), "err", err)
	}
	seen := svc.Peers.Get(id)
	svc.mu.Lock()
	defer svc.mu.Unlock()
	if svc.watches[id] != w {
		return
	}
	delete(svc.watches, id)
	if report := svc.reports[id]; w.confirms(report, seen.Linked, svc.Now()) {
		svc.reports[id] = svc.confirm(report, seen.Heard)
	}
	if result.Changed {
		notify(svc.changed)
	}
}

func (svc *Service) askWatch(ctx context.Context, id certs.ID, version uint64) (wire.WatchResult, error) {
	body, err := wire.BodyOf(wire.WatchRequest{Version: version})
	if err != nil {
		return wire.WatchResult{}, err
	}
	answer, err := svc.Net.Query(ctx, id, wire.Query{Kind: wire.QueryWatch, Body: body})
	if err != nil {
		return wire.WatchResult{}, err
	}
	return wire.ParseBody[wire.WatchResult](answer.Body)
}

// confirms reports whether the silence of w says anything about r. linked is when the present connection to
// the member began: an answer could be lost with an earlier one. A jump of the clock spoils the times of r.
func (w *watch) confirms(r Report, linked, now time.Time) bool {
	return w.version == r.Version && !linked.After(w.started.monotonic) && w.started.isWithin(maxWatch+maxAhead, now)
}

// watchedReport returns the last report of a member and whether a watch confirms it.
func (svc *Service) watchedReport(id certs.ID) (r Report, isWatched bool) {
	svc.mu.Lock()
	r, w := svc.reports[id], svc.watches[id]
	svc.mu.Unlock()
	return r, w != nil && w.confirms(r, svc.Peers.Get(id).Linked, svc.Now())
}

// latest is like ReportOf, with the times up to which a watch confirms the report.
func (svc *Service) latest(id certs.ID) Report {
	report, isWatched := svc.watchedReport(id)
	if !isWatched {
		return report
	}
	return svc.confirm(report, svc.Peers.Get(id).Heard)
}

// confirm advances the times of a watched report. heard is the monotonic time of the member's last traffic.
func (svc *Service) confirm(r Report, heard time.Time) Report {
	now := svc.Now()
	return r.confirmed(wallclock.FromMonotonic(heard, now), now)
}

// notify signals c without blocking. c must have a buffer of one.
func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
