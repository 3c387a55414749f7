//go:build root

package drills

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"btrmesh/test/support/distro"
)

// hangTimeout only catches hangs.
const hangTimeout = 4 * time.Minute

var labCount atomic.Int32

// A lab holds the machines and disks of one drill in a tmpfs. It prints its transcript if the drill fails.
type lab struct {
	t          *testing.T
	program    string
	dir        string
	subnet     string // the first three bytes of its loopback addresses
	appliances []*appliance
	disks      []*disk // those that survive
	onRockstor bool    // new appliances get its system disk
	started    time.Time
	transcript strings.Builder
}

func newLab(t *testing.T, program string) *lab {
	t.Helper()
	dir, err := os.MkdirTemp(distro.TempDir, "drill") //nolint:usetesting // t.TempDir is too long for the path of a socket
	if err != nil {
		t.Fatal(err)
	}
	n := labCount.Add(1)
	l := &lab{t: t, program: program, dir: dir, subnet: fmt.Sprintf("127.%d.%d", 100+n/256, n%256), started: time.Now()}
	t.Cleanup(func() { l.must(os.Remove(dir)) })
	l.must(syscall.Mount("drill", dir, "tmpfs", 0, "mode=0755"))
	t.Cleanup(l.close)
	l.must(syscall.Mount("", dir, "", syscall.MS_SHARED, "")) // an appliance with a system disk sees its disks come and go
	return l
}

func (l *lab) close() {
	l.powerOff()
	if l.t.Failed() {
		l.t.Log("transcript:\n" + l.transcript.String())
	}
	l.must(syscall.Unmount(l.dir, syscall.MNT_DETACH)) // with the disks, whose loop devices free themselves
}

func (l *lab) powerOff() {
	for _, a := range l.appliances {
		a.kill()
	}
}

// running returns the appliances that can answer a command.
func (l *lab) running() []*appliance {
	var running []*appliance
	for _, a := range l.appliances {
		if a.isRunning() {
			running = append(running, a)
		}
	}
	return running
}

// note adds a line to the transcript.
func (l *lab) note(format string, args ...any) {
	fmt.Fprintf(&l.transcript, "[%5.1fs] %s\n", time.Since(l.started).Seconds(), fmt.Sprintf(format, args...))
}

func (l *lab) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

// system runs a program other than btrmesh.
func (l *lab) system(name string, args ...string) {
	l.t.Helper()
	cmd := exec.CommandContext(l.t.Context(), name, args...)
	if out, err := cmd.CombinedOutput(); err != nil {
		l.t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
}

// newDir creates an empty directory in the lab.
func (l *lab) newDir(prefix string) string {
	dir, err := os.MkdirTemp(l.dir, prefix)
	l.must(err)
	return dir
}

// keyFile returns the path of the recovery key of all vaults.
func (l *lab) keyFile() string { return filepath.Join(l.dir, "recovery-key") }

// eventually reports whether a condition becomes true in time. It asks less and less often.
func eventually(timeout time.Duration, condition func() bool) bool {
	deadline := time.Now().Add(timeout)
	for pause := 250 * time.Millisecond; !condition(); pause = min(2*pause, 2*time.Second) {
		if time.Now().After(deadline) {
			return false
		}
		time.Sleep(pause)
	}
	return true
}
