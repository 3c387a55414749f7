package vaultpool

import (
	"os"
	"path/filepath"
	"sync"
	"time"
)

// A vault is read four times on its way to this appliance: by a dry run, by the preview of the recovery, by the addition, and by
// its first session. They pass on one cache, so that its index, snapshot files and trees are downloaded once.

// maxInspectionAge limits how long the cache of a dry run stands for the storage.
const maxInspectionAge = 10 * time.Minute

// inspection identifies a dry run. The zero value means none.
type inspection struct {
	location Location
	at       time.Time
}

// precedes reports whether req continues the dry run.
func (i inspection) precedes(req Request, now time.Time) bool {
	return req.AsOf.IsZero() && i.location == req.Location && now.Sub(i.at).Abs() < maxInspectionAge
}

func (s *Set) inspectionCache() string { return s.dirOf(tempPrefix + cacheDir) }

// prepareInspection empties the cache, unless req carries out the dry run that has filled it. The caller holds s.adding.
func (s *Set) prepareInspection(req Request) error {
	last := s.inspected
	s.inspected = inspection{}
	switch {
	case req.AsOf.IsZero() && req.DryRun:
		s.inspected = inspection{location: req.Location, at: s.Now()}
	case last.precedes(req, s.Now()):
		return nil
	}
	return os.RemoveAll(s.inspectionCache())
}

// borrowInspection reports whether a visit may use the cache of a dry run. If so, no vault is added until it calls giveBack.
func (s *Set) borrowInspection(req Request) (giveBack func(), ok bool) {
	if !req.IsPreview {
		return nil, false
	}
	select {
	case s.adding <- struct{}{}:
	default:
		return nil, false
	}
	if !s.inspected.precedes(req, s.Now()) {
		<-s.adding
		return nil, false
	}
	return sync.OnceFunc(func() { <-s.adding }), true
}

// inheritCache moves the cache into the directory of the vault that was inspected last.
func (s *Set) inheritCache(dir string) {
	if err := os.Rename(s.inspectionCache(), filepath.Join(dir, cacheDir)); err != nil {
		s.Log.Warn("cache not kept; downloading the index again", "err", err)
	}
}
