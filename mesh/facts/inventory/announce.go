package inventory

import (
	"context"
	"sync"
	"time"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// maxScanAge is the longest time between two scans for which an appliance vouches for its report.
// Scans start every 30 seconds.
const maxScanAge = 45 * time.Second

// watchers are the members that wait for the local report to change. It is safe for concurrent use.
type watchers struct {
	mu      sync.Mutex
	waiting map[certs.ID]*watcher
	overdue *time.Timer // dismisses all if the next scan fails or hangs
	stalled bool        // overdue has fired, and no scan has succeeded since
}

type watcher struct {
	version uint64
	result  chan wire.WatchResult // has room for the only result
}

// add registers a member and dismisses its previous request.
func (ws *watchers) add(peer certs.ID, version uint64) *watcher {
	w := &watcher{version: version, result: make(chan wire.WatchResult, 1)}
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.stalled {
		w.result <- wire.WatchResult{}
		return w
	}
	if previous := ws.waiting[peer]; previous != nil {
		previous.result <- wire.WatchResult{}
	}
	if ws.waiting == nil {
		ws.waiting = map[certs.ID]*watcher{}
	}
	ws.waiting[peer] = w
	return w
}

func (ws *watchers) remove(peer certs.ID, w *watcher) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.waiting[peer] == w {
		delete(ws.waiting, peer)
	}
}

// announce answers the members that have another version than the scan that has just ended.
func (ws *watchers) announce(version uint64) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for peer := range ws.waiting {
		ws.endIfOutdated(peer, version)
	}
}

// announceTo is like announce for one member.
func (ws *watchers) announceTo(peer certs.ID, version uint64) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	ws.endIfOutdated(peer, version)
}

// endIfOutdated answers a member that waits with another version. The caller holds mu.
func (ws *watchers) endIfOutdated(peer certs.ID, version uint64) {
	if w := ws.waiting[peer]; w != nil && w.version != version {
		w.result <- wire.WatchResult{Changed: true}
		delete(ws.waiting, peer)
	}
}

// expectScan dismisses all members unless it is called again within the given time.
func (ws *watchers) expectScan(within time.Duration) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	ws.stalled = false
	if ws.overdue == nil {
		ws.overdue = time.AfterFunc(within, ws.stall)
	} else {
		ws.overdue.Reset(within)
	}
}

// stall dismisses all members until the next scan. They then ask for reports periodically.
func (ws *watchers) stall() {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	ws.stalled = true
	if ws.overdue != nil {
		ws.overdue.Stop()
	}
	for _, w := range ws.waiting {
		w.result <- wire.WatchResult{}
	}
	clear(ws.waiting)
}

// AnswerWatch serves wire.QueryWatch.
func (svc *Service) AnswerWatch(ctx context.Context, peer certs.ID, body []byte) (wire.Answer, error) {
	req, err := wire.ParseBody[wire.WatchRequest](body)
	if err != nil {
		return wire.Answer{}, err
	}
	w := svc.watchers.add(peer, req.Version)
	defer svc.watchers.remove(peer, w)
	if last := svc.lastScan(); last != nil { // it may have been announced since the member fetched its report
		version, err := last.version()
		if err != nil {
			return wire.Answer{}, err
		}
		svc.watchers.announceTo(peer, version)
	}
	select {
	case result := <-w.result:
		answer, err := wire.BodyOf(result)
		return wire.Answer{Body: answer}, err
	case <-ctx.Done():
		return wire.Answer{}, context.Cause(ctx)
	}
}

// Announce reads the local pools and tells the members whose report of this appliance is outdated.
// Call it at least every 30 seconds, and not in reaction to Changed, which could make two members wake each other forever.
func (svc *Service) Announce(ctx context.Context) error {
	scan, err := svc.newScan(ctx)
	if err != nil {
		return err
	}
	version, err := scan.version()
	if err != nil {
		return err
	}
	svc.watchers.announce(version)
	svc.watchers.expectScan(maxScanAge - scan.began.age())
	svc.saveCommits()
	return nil
}
