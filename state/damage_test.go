//go:build !race

// The race detector would add a minute to this single-goroutine test.

package state

import (
	"path/filepath"
	"testing"
)

// Each case damages all files of one type in a copy of an open store, as left by a killed process.
//
//test:full
func TestOpen_RecoversFromDamagedFiles(t *testing.T) {
	above := t.TempDir()
	s := populatedStore(t, above)
	from := copyDir(t, above)
	closed(t, s)
	for files, patterns := range map[string][]string{
		"tables": {"*.sst"}, "log": {"*.mem"}, "manifest": {"MANIFEST"}, "the rest": {"*.vlog", "DISCARD", "KEYREGISTRY", "LOCK"},
	} {
		for what, how := range corruptions() {
			t.Run(files+" "+what, func(t *testing.T) {
				dir := copyDir(t, from)
				for _, pattern := range patterns {
					corruptFiles(t, filepath.Join(dir, "state", pattern), how)
				}
				minRuns := inTables + inLog - 1 // a crash may truncate the last transaction
				if files == "log" && (what == "deleted" || what == "all zero") {
					minRuns = inTables // indistinguishable from a new log
				}
				wantRecovered(t, dir, minRuns)
			})
		}
	}
}
