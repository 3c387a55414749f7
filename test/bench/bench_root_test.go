//go:build root

package main

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"btrmesh/test/support/btrfstest"
)

// shortTempDir is like t.TempDir, but leaves room for the sockets of daemons, whose paths are limited to 107 bytes.
func shortTempDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "") //nolint:usetesting // t.TempDir contains the name of the test
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// wantNothingLeft checks that no mount, loop device or file remains in dir, and that process pid
// left no namespace behind.
func wantNothingLeft(t *testing.T, dir string, pid int) {
	t.Helper()
	mounts, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil || bytes.Contains(mounts, []byte(dir)) {
		t.Errorf("still mounted (%v)", err)
	}
	btrfstest.WantDetached(t, dir)
	spaces, err := filepath.Glob(fmt.Sprintf("/run/netns/btrmesh-bench-%d*", pid))
	if err != nil || len(spaces) > 0 {
		t.Errorf("namespaces are left: %v, %v", spaces, err)
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) > 0 {
		t.Errorf("leftover files: %v, %v", entries, err)
	}
}

//test:full
func TestReceive_MeasuresAllAndCleansUp(t *testing.T) {
	dir := t.TempDir()
	var out, errs strings.Builder
	if code := run([]string{"receive", "-runs", "1", "-scale", "0.001", "-dir", dir}, &out, &errs); code != 0 {
		t.Fatalf("exit code %d: %s", code, errs.String())
	}
	for _, d := range datasets(1, "") {
		if !strings.Contains(out.String(), "\n"+d.name+" ") {
			t.Errorf("no row of %s:\n%s", d.name, out.String())
		}
	}
	wantNothingLeft(t, dir, os.Getpid())
}

//test:full
func TestTransfer_CleansUp(t *testing.T) {
	wantRows(t, "transfer -ssh=false -mbit 1000 -runs 1 -scale 0.001 -only small-1%", " send | receive ", " btrmesh ")
}

//test:full
func TestDelta_CleansUp(t *testing.T) {
	wantRows(t, "delta -runs 1 -scale 0.01 -only insertions", " rsync -z ", " btrmesh --delta auto ")
}

//test:long
func TestWANFanoutAndRound_CleanUp(t *testing.T) {
	wantRows(t, "wan -ssh=false -runs 1 -scale 0.01", "\n0.0 % ", "\n0.1 % ", "\n1.0 % ")
	wantRows(t, "fanout -runs 1 -scale 0.001 -only small", "\n1 ", "\n2 ", "\n3 ")
	wantRows(t, "round -runs 1 -scale 0.04", "\nbtrbk ", "\nbtrmesh sync ")
}

//test:full
func TestPictures_CleansUp(t *testing.T) {
	wantRows(t, "pictures -runs 1 -scale 0.05 -only embedded", " pool ", " vault ")
}

//test:long
func TestMemory_StaysWithinTheLimit(t *testing.T) {
	wantRows(t, "memory -runs 1 -scale 0.5", "PEAK MIB\n1 ")
}

//test:long
func TestDisks_CleansUp(t *testing.T) {
	wantRows(t, "disks -runs 1 -scale 0.01 -only household", " of restic", " of scrub", " of one after the other", "longest read", "--bwlimit")
}

// wantRows runs a benchmark and checks that it prints the rows and cleans up.
func wantRows(t *testing.T, line string, rows ...string) {
	t.Helper()
	dir := shortTempDir(t)
	var out, errs strings.Builder
	if code := run(append(strings.Fields(line), "-dir", dir), &out, &errs); code != 0 {
		t.Fatalf("%s: exit code %d: %s", line, code, errs.String())
	}
	for _, row := range rows {
		if !strings.Contains(out.String(), row) {
			t.Errorf("%s: no row with %q:\n%s", line, row, out.String())
		}
	}
	wantNothingLeft(t, dir, os.Getpid())
}

//test:long
func TestRun_CleansUpAfterInterrupt(t *testing.T) {
	program := filepath.Join(t.TempDir(), "bench")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", program, ".").CombinedOutput(); err != nil {
		t.Fatalf("build: %v\n%s", err, out)
	}
	interrupt(t, program, "receive")
	interrupt(t, program, "transfer", "-ssh=false")
}

// interrupt sends SIGINT to a benchmark during its second run and checks that it cleans up.
func interrupt(t *testing.T, program string, line ...string) {
	t.Helper()
	dir := shortTempDir(t)
	cmd := exec.CommandContext(t.Context(), program,
		append(line, "-runs", "1000", "-only", "small", "-scale", "0.01", "-dir", dir)...)
	messages, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(messages)
	for lines.Scan() {
		if strings.Contains(lines.Text(), "run 2 of") {
			if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
				t.Fatal(err)
			}
		}
		if strings.HasPrefix(lines.Text(), "bench: ") && lines.Text() != "bench: interrupted" {
			t.Error(lines.Text())
		}
	}
	if err := cmd.Wait(); err == nil || cmd.ProcessState.ExitCode() != 1 {
		t.Errorf("got %v, want exit code 1", err)
	}
	wantNothingLeft(t, dir, cmd.Process.Pid)
}

//test:full
func TestGrowth_LeavesNothing(t *testing.T) {
	wantRows(t, "growth -runs 1 -scale 0.001 -only files", "\nfinding a damaged file ")
	wantRows(t, "growth -runs 1 -scale 0.001 -only shares", "\nfile find ")
}

//test:long
func TestVault_CleansUp(t *testing.T) {
	wantRows(t, "vault -runs 1 -scale 0.04 -only shares", "\nsync 2 changed shares ", " restic ", "\nrecover 2 shares ")
	wantRows(t, "vault -runs 1 -scale 0.01 -only rollback", "\nroll back 10 runs ")
}

//test:long
func TestRestore_ChecksBothToolsAndCleansUp(t *testing.T) {
	wantRows(t, "restore -runs 1 -scale 0.1 -only links", " pool ", " NAS ", " vault ", " REST ", " rsync ", " restic ")
	wantRows(t, "restore -runs 1 -scale 0.01 -only single -from vault -disks", " restic ", " read ", " write ")
}

//test:long
func TestLarge_ChecksEveryJobAndCleansUp(t *testing.T) {
	wantRows(t, "large -runs 1 -scale 0.005", "\nrestore SHARE --since ", "\npage: the rollback form ", "\nfailback ", "\nsync of one changed file ")
}

//test:long
func TestDeleted_ChecksBothPagesAndCleansUp(t *testing.T) {
	wantRows(t, "deleted -runs 1 -scale 0.005", "\n50 ", "\n2 ")
}
