//go:build root

package btrfs_test

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/pooltest"
)

// history makes a share with two snapshots: some files, then a few changes.
func history(t *testing.T, p *btrfs.Pool) (first, second btrfs.Snapshot) {
	t.Helper()
	share := pooltest.NewShare(t, p, "a")
	dir := filepath.Join(p.Path(), "a")
	random := rand.NewChaCha8([32]byte{1})
	for i := range 300 {
		pooltest.Must(t, os.MkdirAll(fmt.Sprintf("%s/%d", dir, i%7), 0o755))
		data := make([]byte, i*997)
		if i%2 == 0 {
			_, _ = random.Read(data)
		}
		pooltest.Must(t, os.WriteFile(fmt.Sprintf("%s/%d/file-%d", dir, i%7, i), data, 0o640))
	}
	first = pooltest.Snapshot(t, p, share, "task")
	big := make([]byte, 3<<20)
	_, _ = random.Read(big)
	pooltest.Must(t, os.WriteFile(dir+"/1/big", big, 0o600))
	pooltest.Must(t, os.Rename(dir+"/2", dir+"/two"))
	pooltest.Must(t, os.RemoveAll(dir+"/3"))
	pooltest.Must(t, os.Truncate(dir+"/4/file-4", 100))
	cloned, err := os.Create(dir + "/4/clone")
	pooltest.Must(t, err)
	pooltest.Must(t, btrfs.CloneRange(cloned, 0, pooltest.OpenDir(t, dir+"/0/file-294"), 0, 0))
	pooltest.Must(t, cloned.Close())
	return first, pooltest.Snapshot(t, p, share, "task")
}

//test:full
func TestSend_MatchesBtrfsProgs(t *testing.T) {
	for _, version := range []string{"1", "2"} {
		p := pooltest.NewPool(t, "compress=zstd")
		first, second := history(t, p)
		path := func(s btrfs.Snapshot) string { return filepath.Join(p.Path(), s.Path()) }
		for name, c := range map[string]struct {
			request btrfs.SendRequest
			args    []string
		}{
			"full": {btrfs.SendRequest{Snapshot: second.UUID}, []string{path(second)}},
			"incremental": {
				btrfs.SendRequest{Snapshot: second.UUID, Parent: first.UUID},
				[]string{"-p", path(first), path(second)},
			},
		} {
			t.Run(name+" "+version, func(t *testing.T) {
				c.request.Version = uint32(version[0] - '0')
				c.request.Compressed = version == "2"
				args := append([]string{"send", "-q", "--proto", version}, c.args...)
				if c.request.Compressed {
					args = append(args, "--compressed-data")
				}
				want := filepath.Join(t.TempDir(), "stream")
				pooltest.Run(t, "btrfs", append(args, "-f", want)...)
				stock, err := os.ReadFile(want)
				pooltest.Must(t, err)
				ours, _ := pooltest.Send(t, p, c.request)
				if !bytes.Equal(ours, stock) {
					t.Errorf("%d bytes differ from the %d of btrfs-progs", len(ours), len(stock))
				}
			})
		}
	}
}

func TestSend_InvalidRequest(t *testing.T) {
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "a")
	snap := pooltest.Snapshot(t, p, share, "task")
	for name, c := range map[string]struct {
		request btrfs.SendRequest
		want    error
	}{
		"parent elsewhere":   {btrfs.SendRequest{Snapshot: snap.UUID, Parent: btrfs.UUID{1}}, btrfs.ErrNoParent},
		"snapshot elsewhere": {btrfs.SendRequest{Snapshot: btrfs.UUID{1}}, btrfs.ErrNotSubvolume},
		"no snapshot":        {btrfs.SendRequest{}, btrfs.ErrNotSubvolume},
		"writable":           {btrfs.SendRequest{Snapshot: share.UUID}, btrfs.ErrNotReadOnly},
		"writable parent":    {btrfs.SendRequest{Snapshot: snap.UUID, Parent: share.UUID}, btrfs.ErrNotReadOnly},
		"unknown version":    {btrfs.SendRequest{Snapshot: snap.UUID, Version: 99}, unix.EPROTO},
	} {
		t.Run(name, func(t *testing.T) {
			var b bytes.Buffer
			_, err := btrfstest.Send(t.Context(), p, &b, c.request)
			pooltest.WantError(t, err, c.want)
			if b.Len() > 0 {
				t.Errorf("%d bytes were written", b.Len())
			}
		})
	}
}

func TestSend_CancelDoesNotLeak(t *testing.T) {
	p := pooltest.NewPool(t, "")
	_, second := history(t, p)
	var files, threads int
	errStop := errors.New("stop")
	const rounds = 20
	for round := range rounds + 1 {
		if round == 1 { // the runtime keeps the threads started in the first round
			files, threads = count(t, "/proc/self/fd"), count(t, "/proc/self/task")
		}
		ctx, cancel := context.WithCancelCause(t.Context())
		writes := 0
		w := writerFunc(func(b []byte) (int, error) {
			if writes++; writes > 1 {
				time.Sleep(10 * time.Millisecond) // let the canceling goroutine run
			}
			cancel(errStop)
			return len(b), nil
		})
		_, err := btrfstest.Send(ctx, p, w, btrfs.SendRequest{Snapshot: second.UUID})
		pooltest.WantError(t, err, errStop)
		if writes > 50 { // a complete send takes about 200
			t.Errorf("the send continued for %d writes", writes-1)
		}
	}
	if now := count(t, "/proc/self/fd"); now > files {
		t.Errorf("open files grew from %d to %d", files, now)
	}
	now := count(t, "/proc/self/task")
	for tries := 0; now > threads+rounds/2; now = count(t, "/proc/self/task") { // threads exit asynchronously
		if tries++; tries > 1000 {
			t.Fatalf("threads grew from %d to %d", threads, now)
		}
		time.Sleep(10 * time.Millisecond)
	}
	pooltest.Must(t, p.ReleaseSnapshot(t.Context(), second, "task"))
}

func TestSend_WriterError(t *testing.T) {
	p := pooltest.NewPool(t, "")
	_, second := history(t, p)
	full := errors.New("full")
	w := writerFunc(func([]byte) (int, error) { return 0, full })
	_, err := btrfstest.Send(t.Context(), p, w, btrfs.SendRequest{Snapshot: second.UUID})
	pooltest.WantError(t, err, full)
}

func TestSend_BlocksSnapshotDeletion(t *testing.T) {
	p := pooltest.NewPool(t, "")
	_, second := history(t, p)
	w := writerFunc(func(b []byte) (int, error) {
		pooltest.WantError(t, p.ReleaseSnapshot(t.Context(), second, "task"), unix.EPERM)
		return 0, io.ErrClosedPipe
	})
	_, err := btrfstest.Send(t.Context(), p, w, btrfs.SendRequest{Snapshot: second.UUID})
	pooltest.WantError(t, err, io.ErrClosedPipe)
	pooltest.Must(t, p.ReleaseSnapshot(t.Context(), second, "task"))
}

//test:full
func TestSend_BlocksSignals(t *testing.T) {
	p := pooltest.NewPool(t, "")
	request, _ := aheadIncrement(t, p) // exceeds the pipe buffer, so SEND blocks midway
	quiet, _ := pooltest.Send(t, p, request)
	disturbed, signals := sha256.New(), 0
	w := writerFunc(func(b []byte) (int, error) {
		deadline := time.Now().Add(10 * time.Second)
		for ; signals == 0 && time.Now().Before(deadline); time.Sleep(time.Millisecond) {
			for _, tid := range sendingThreads(t) {
				signals += signalThread(t, tid, 1000)
			}
		}
		return disturbed.Write(b)
	})
	_, err := btrfstest.Send(t.Context(), p, w, request)
	pooltest.Must(t, err)
	if want := sha256.Sum256(quiet); !bytes.Equal(want[:], disturbed.Sum(nil)) {
		t.Errorf("the stream changed under %d signals", signals)
	}
	if signals == 0 {
		t.Error("no signal hit the sending thread")
	}
	t.Logf("%d signals", signals)
}

// signalThread sends SIGURG to a thread n times or until it exits, at most 5000 times per second.
// It returns the number of signals sent.
func signalThread(t *testing.T, tid, n int) int {
	t.Helper()
	for i := range n {
		err := unix.Tgkill(os.Getpid(), tid, unix.SIGURG)
		if errors.Is(err, unix.ESRCH) {
			return i
		}
		pooltest.Must(t, err)
		time.Sleep(200 * time.Microsecond)
	}
	return n
}

// sendingThreads finds the threads of this process that are blocked in SEND.
func sendingThreads(t *testing.T) []int {
	t.Helper()
	files, err := filepath.Glob("/proc/self/task/*/syscall")
	pooltest.Must(t, err)
	var tids []int
	for _, f := range files {
		text, err := os.ReadFile(f)
		if err != nil || !strings.Contains(string(text), " 0x40489426 ") {
			continue
		}
		var tid int
		_, err = fmt.Sscanf(f, "/proc/self/task/%d/syscall", &tid)
		pooltest.Must(t, err)
		tids = append(tids, tid)
	}
	return tids
}

func count(t *testing.T, dir string) int {
	t.Helper()
	entries, err := os.ReadDir(dir)
	pooltest.Must(t, err)
	return len(entries)
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

// SIGSTOP cannot be masked, so stopping and continuing the process restarts a send. The test runs
// its own binary as that process.
func TestSend_DetectsStopAndContinue(t *testing.T) {
	const variable = "BTRMESH_TEST_SEND"
	if args := os.Getenv(variable); args != "" {
		sendSlowly(t, args)
		return
	}
	p := pooltest.NewPool(t, "")
	first, second := history(t, p)
	verdict := stopAndContinue(t, variable+"="+p.Path()+"|"+second.UUID.String()+"|"+first.UUID.String())
	if !strings.Contains(verdict, "invalid=true") {
		t.Errorf("child output is %q", verdict)
	}
}

// sendSlowly runs in the child process. It reports that the send has started, waits for a byte on
// stdin, and prints the result.
func sendSlowly(t *testing.T, args string) {
	t.Helper()
	parts := strings.Split(args, "|")
	path := parts[0]
	uuid, err := btrfs.ParseUUID(parts[1])
	pooltest.Must(t, err)
	parent, err := btrfs.ParseUUID(parts[2])
	pooltest.Must(t, err)
	begun, sum := false, sha256.New()
	w := writerFunc(func(b []byte) (int, error) {
		if !begun {
			begun = true
			_, _ = fmt.Fprintln(os.Stderr, "begun")
			_, _ = io.ReadFull(os.Stdin, make([]byte, 1))
		}
		return sum.Write(b)
	})
	_, err = btrfstest.Send(t.Context(), pooltest.OpenPool(t, path), w, btrfs.SendRequest{Snapshot: uuid, Parent: parent})
	_, _ = fmt.Fprintf(os.Stderr, "%x invalid=%v %v\n", sum.Sum(nil), errors.Is(err, sendstream.ErrInvalid), err)
}

// stopAndContinue runs this test in a child process, stops and continues it during the send, and
// returns its remaining output.
func stopAndContinue(t *testing.T, env string) string {
	t.Helper()
	child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), env)
	stdin, err := child.StdinPipe()
	pooltest.Must(t, err)
	stderr, err := child.StderrPipe()
	pooltest.Must(t, err)
	pooltest.Must(t, child.Start())
	output := bufio.NewReader(stderr)
	line, err := output.ReadString('\n')
	if err != nil || line != "begun\n" {
		t.Errorf("child output is %q (%v)", line, err)
	}
	pooltest.Must(t, child.Process.Signal(unix.SIGSTOP))
	pooltest.Must(t, unix.Waitid(unix.P_PID, child.Process.Pid, new(unix.Siginfo), unix.WSTOPPED, nil))
	pooltest.Must(t, child.Process.Signal(unix.SIGCONT))
	time.Sleep(100 * time.Millisecond)
	_, err = stdin.Write([]byte{0})
	pooltest.Must(t, err)
	rest, err := io.ReadAll(output)
	pooltest.Must(t, err)
	_ = child.Wait()
	return string(rest)
}
