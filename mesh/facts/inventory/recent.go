package inventory

import (
	"context"
	"sync"
	"time"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// Members in the background share one scan, so that the work of an appliance does not grow with the number that ask.

// stamp is one moment on both clocks.
type stamp struct {
	monotonic time.Time
	wall      time.Time
}

func (svc *Service) stamp() stamp { return stamp{time.Now(), svc.Now()} }

func (s stamp) age() time.Duration { return time.Since(s.monotonic) }

// isWithin reports whether s is younger than limit. A suspend or a jump of the wall clock spoils it.
func (s stamp) isWithin(limit time.Duration, now time.Time) bool {
	age := s.age()
	return age < limit && (now.Sub(s.wall)-age).Abs() < maxAhead
}

// scanned is a local report as members get it. Its functions do their work once.
type scanned struct {
	began   stamp
	version func() (uint64, error)
	encoded func() ([]byte, error)
}

func newScanned(r Report, began stamp) *scanned {
	version := sync.OnceValues(func() (uint64, error) { return versionOf(r) })
	encoded := sync.OnceValues(func() (_ []byte, err error) {
		sent := r
		if sent.Version, err = version(); err != nil {
			return nil, err
		}
		return encode(sent)
	})
	return &scanned{began: began, version: version, encoded: encoded}
}

// noteScan keeps the scan that began last.
func (svc *Service) noteScan(s *scanned) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	if svc.scanned == nil || !s.began.monotonic.Before(svc.scanned.began.monotonic) {
		svc.scanned = s
	}
}

// lastScan returns nil before the first scan.
func (svc *Service) lastScan() *scanned {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	return svc.scanned
}

// newScan returns a scan that began after the call.
func (svc *Service) newScan(ctx context.Context) (*scanned, error) {
	if _, err := svc.Ask(ctx, svc.Me); err != nil {
		return nil, err
	}
	return svc.lastScan(), nil
}

// recentScan returns the last scan. If that is too old to vouch for, all callers wait for the same new one.
func (svc *Service) recentScan(ctx context.Context) (*scanned, error) {
	if last := svc.lastScan(); last != nil && last.began.isWithin(maxScanAge, svc.Now()) {
		return last, nil
	}
	if _, err, _ := svc.requests.Do("scan", func() (any, error) { return svc.newScan(ctx) }); err != nil {
		return nil, err
	}
	return svc.lastScan(), nil
}

// renew is like Ask for another member, but accepts its last scan, and fetches nothing if the version is unchanged.
func (svc *Service) renew(ctx context.Context, id certs.ID) (Report, error) {
	svc.mu.Lock()
	known, fetched := svc.reports[id], svc.fetchedAt[id]
	svc.mu.Unlock()

	asked := svc.stamp()
	hasNotedCommit := known.Version == 0 && len(known.Copies) > 0 // the last scan may lack it
	req := wire.InventoryRequest{Recent: !hasNotedCommit}
	if fetched.isWithin(maxWatch, asked.wall) {
		req.Have = known.Version
	}
	got, err := svc.fetch(ctx, id, req)
	if err != nil {
		return Report{}, err
	}
	version := req.Have
	if !got.unchanged {
		version = svc.record(id, got.report, asked).Version
	}

	svc.mu.Lock()
	defer svc.mu.Unlock()
	if report := svc.reports[id]; version != 0 && report.Version == version {
		overdue := max(got.age-maxScanAge, 0)
		svc.reports[id] = svc.confirm(report, asked.monotonic.Add(-overdue))
		svc.unwatched[id] = true
		notify(svc.fetched)
	}
	return svc.reports[id], nil
}

// Work counts the costly operations of a Service since its start.
type Work struct {
	Scans   int64 // of the local pools
	Fetches int64 // reports received from members
}

// Work returns the present counts.
func (svc *Service) Work() Work {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	return svc.work
}
