//go:build root

package upgrade

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/dgraph-io/badger/v4" //nolint:depguard // it counts the entries of a half migrated store, which package state would finish

	"btrmesh/test/support/lab"
)

const migratedShares = 12

//test:long
func TestUpgrade_CompletesAfterAKillDuringTheMigration(t *testing.T) {
	t.Parallel()
	// Later releases have share records, which the migration keeps.
	for _, old := range []lab.Release{{Commit: "999400e"}, lab.Release07e4518, lab.ReleaseEca60df, lab.Release829dfe29} {
		t.Run(old.Commit, func(t *testing.T) {
			t.Parallel()
			upgradeWithKill(t, old)
		})
	}
}

func upgradeWithKill(t *testing.T, old lab.Release) {
	t.Helper()
	l := lab.New(t, "nas-a", "nas-b")
	a, b := l.Nodes[0], l.Nodes[1]
	photos := a.Share("photos")
	a.StartRelease(old)
	b.StartRelease(old)
	lab.Pair(a, b)
	for i := range migratedShares - 1 {
		name := fmt.Sprint("share", i)
		a.MakeShares(name)
		a.Must("task", "add", name, "--to", b.Name, "--pool", "tank", "--every", "3600")
	}
	a.Must("task", "add", "photos", "--to", b.Name, "--pool", "tank", "--every", "3600")
	a.Must("task", "run", "photos-nas-b", "--wait")
	a.Kill(syscall.SIGTERM)
	b.Upgrade()

	a.Binary = lab.Program(t)
	interruptMigration(t, a)
	a.Start()
	a.Eventually(lab.Patience, "the target is back", func() bool { return a.Pings(b) == nil })
	lab.WantIncrement(t, a, b, "photos-nas-b", photos)
	a.Kill(syscall.SIGTERM)
	if got := countRecords(t, a); got != migratedShares {
		t.Errorf("%d shares have a record, want %d", got, migratedShares)
	}
}

// interruptMigration leaves a stopped appliance with records for only some shares. It starts over if a kill came too late.
func interruptMigration(t *testing.T, a *lab.Appliance) {
	t.Helper()
	dir := a.Daemon().StateDir()
	a.InPool(fmt.Sprintf("cp -a %s %[1]s.before", dir))
	for range 100 {
		killAtFirstRecord(t, a)
		if count := countRecords(t, a); count > 0 && count < migratedShares {
			t.Logf("killed after %d of %d shares", count, migratedShares)
			return
		}
		a.InPool(fmt.Sprintf("rm -r %s && cp -a %[1]s.before %[1]s", dir))
	}
	t.Fatal("no kill interrupted the migration")
}

func killAtFirstRecord(t *testing.T, a *lab.Appliance) {
	t.Helper()
	daemon := a.Daemon()
	daemon.Wrapper = append([]string{"nice", "-n", "10"}, daemon.Wrapper...) // so that it cannot outrun the test
	cmd, err := daemon.Command(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(lab.Patience); !hasLoggedRecord(daemon.StateDir()); time.Sleep(100 * time.Microsecond) {
		if time.Now().After(deadline) {
			t.Fatal("the daemon stores no share record")
		}
	}
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait() // it reports the signal
}

// hasLoggedRecord looks for the role of a share at the start of Badger's write-ahead logs.
func hasLoggedRecord(stateDir string) bool {
	const liveRole = "\x18\xed\x64live"                                 // in CBOR
	logs, _ := filepath.Glob(filepath.Join(stateDir, "state", "*.mem")) // the pattern is valid
	for _, name := range logs {
		f, err := os.Open(name)
		if err != nil { // the daemon has just deleted it
			continue
		}
		start, _ := io.ReadAll(io.LimitReader(f, 64<<10)) // the caller tries again
		_ = f.Close()                                     // opened for reading
		if bytes.Contains(start, []byte(liveRole)) {
			return true
		}
	}
	return false
}

// countRecords reads a copy of the database without migrating it, so that the daemon finds the original as a kill left it.
func countRecords(t *testing.T, a *lab.Appliance) (count int) {
	t.Helper()
	dir := t.TempDir()
	a.InPool(fmt.Sprintf("cp -a %s/state %s", a.Daemon().StateDir(), dir))
	db, err := badger.Open(badger.DefaultOptions(filepath.Join(dir, "state")).WithLogger(nil))
	if err != nil {
		t.Fatal(err)
	}
	err = db.View(func(txn *badger.Txn) error {
		it := txn.NewIterator(badger.IteratorOptions{Prefix: []byte{0x01, 0x13}}) // see state/keys.go
		defer it.Close()
		for it.Rewind(); it.Valid(); it.Next() {
			count++
		}
		return nil
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
	return count
}
