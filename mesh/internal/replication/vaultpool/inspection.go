package vaultpool

import (
	"os"
	"path/filepath"
	"time"
)

// A vault is read three times on its way to this appliance: by a dry run, by the addition, and by its first session.
// They pass on one cache, so that its index and snapshot files are downloaded once.

// maxInspectionAge limits how long the cache of a dry run stands for the storage.
const maxInspectionAge = 10 * time.Minute

// inspection identifies a dry run. The zero value means none.
type inspection struct {
	location Location
	at       time.Time
}

func (s *Set) inspectionCache() string { return s.dirOf(tempPrefix + cacheDir) }

// prepareInspection empties the cache, unless req carries out the dry run that has filled it. The caller holds s.adding.
func (s *Set) prepareInspection(req Request) error {
	last := s.inspected
	s.inspected = inspection{}
	isOfPresent := req.AsOf.IsZero()
	followsDryRun := last.location == req.Location && s.Now().Sub(last.at).Abs() < maxInspectionAge
	switch {
	case isOfPresent && req.DryRun:
		s.inspected = inspection{location: req.Location, at: s.Now()}
	case isOfPresent && followsDryRun:
		return nil
	}
	return os.RemoveAll(s.inspectionCache())
}

// inheritCache moves the cache into the directory of the vault that was inspected last.
func (s *Set) inheritCache(dir string) {
	if err := os.Rename(s.inspectionCache(), filepath.Join(dir, cacheDir)); err != nil {
		s.Log.Warn("cache not kept; downloading the index again", "err", err)
	}
}
