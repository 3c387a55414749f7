package lab

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/state"
)

// tick is the unit of times in proc_pid_stat(5) on every Linux that Go runs on.
const tick = 10 * time.Millisecond

func (a *Appliance) ProcessorTime() time.Duration {
	a.T.Helper()
	text := ReadText(a.T, fmt.Sprintf("/proc/%d/stat", a.Process.PID()))
	fields := strings.Fields(text[strings.LastIndex(text, ")")+1:]) // starts at field 3, after the command name
	return time.Duration(Number(a.T, fields[11])+Number(a.T, fields[12])) * tick
}

// Resident returns the resident memory of the daemon in bytes.
func (a *Appliance) Resident() int64 {
	a.T.Helper()
	fields := strings.Fields(ReadText(a.T, fmt.Sprintf("/proc/%d/statm", a.Process.PID())))
	return Number(a.T, fields[1]) * int64(os.Getpagesize())
}

func Number(tb testing.TB, text string) int64 {
	tb.Helper()
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if err != nil {
		tb.Fatal(err)
	}
	return n
}

// OpenStore opens the database of a stopped daemon. Closing it waits for the children that other tests have
// forked, because they share Badger's lock until they call exec.
func (a *Appliance) OpenStore() (store *state.Store, closeStore func()) {
	a.T.Helper()
	dir := filepath.Join(a.Dir, "state", "state")
	if _, err := os.Stat(dir); err != nil {
		a.T.Fatal(err)
	}
	store, _, err := state.Open(dir, "", slog.New(slog.DiscardHandler))
	if err != nil {
		a.T.Fatal(err)
	}
	return store, func() {
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
		if err := store.Close(); err != nil {
			a.T.Error(err)
		}
	}
}
