package state

import (
	"fmt"
	"log/slog"
	"strings"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/options"
)

// smallOptions returns Badger options for a NAS with little memory. Reopening a store of 70 to 250
// MB takes 35 MB of memory (236 MB with the defaults), and 2.4 MB when idle (5 MB). SyncWrites
// costs about 0.4 ms per transaction and keeps acknowledged writes through a power cut. Tables are
// verified by inspect before the store opens.
func smallOptions(dir string) badger.Options {
	return badger.DefaultOptions(dir).
		WithSyncWrites(true).
		WithDetectConflicts(false). // Store.Update admits one writer at a time
		WithMemTableSize(8 << 20).
		WithNumMemtables(2).
		WithBlockCacheSize(0).
		WithCompression(options.None). // compression requires a block cache
		WithNumCompactors(0).
		WithNumLevelZeroTables(2).
		WithNumLevelZeroTablesStall(1 << 20).
		WithValueLogFileSize(16 << 20).
		WithValueThreshold(64 << 10). // above maxValue: the value log stays unused
		WithNumGoroutines(1).
		WithChecksumVerificationMode(options.NoVerification).
		WithMetricsEnabled(false)
}

// logger forwards Badger's errors and warnings and drops its other messages.
type logger struct{ log *slog.Logger }

func (l logger) Errorf(format string, args ...any) {
	l.log.Error("badger reports an error", "text", strings.TrimSpace(fmt.Sprintf(format, args...)))
}

func (l logger) Warningf(format string, args ...any) {
	l.log.Warn("badger warns", "text", strings.TrimSpace(fmt.Sprintf(format, args...)))
}

func (l logger) Infof(string, ...any)  {}
func (l logger) Debugf(string, ...any) {}
