//go:build root

package receive_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
)

// fullPool is a site whose target has no room for the second snapshot.
type fullPool struct {
	*site
	first, second btrfs.Snapshot
}

// room is the free space left on a fullPool, in bytes. The second snapshot needs more than
// twice as much.
const room = 48 << 20

func newFullPool(t *testing.T) *fullPool {
	t.Helper()
	f := &fullPool{site: newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{Size: 1 << 30})}
	must(t, btrfstest.Mutate(f.dir(), 1, 100))
	f.first = f.snapshot(t)
	f.receive(t, formatV1, f.first, btrfs.Snapshot{})
	must(t, btrfstest.Fill(f.dir(), 50, 2<<20, 3<<20, 1))
	f.second = f.snapshot(t)
	return f
}

// wantFull checks that receiving the second snapshot fails with errno and that no checkpoint
// retains its data.
func (f *fullPool) wantFull(t *testing.T, errno unix.Errno) {
	t.Helper()
	f.target.SetPace(1<<20, 0)
	spec, stream := f.rest(t, formatV1, f.second, f.first)
	_, err := f.target.Receive(t.Context(), spec, bytes.NewReader(stream))
	if !errors.Is(err, errno) || !strings.HasPrefix(err.Error(), "receive photos from nas-a: ") {
		t.Fatalf("%v, want %v from Receive", err, errno)
	}
	f.wantNothingStaged(t)
	if got := f.replica(t).Snapshots; len(got) != 1 || got[0].Problem != "" {
		t.Errorf("visible afterwards: %+v", got)
	}
	wantSame(t, f.at(f.first), f.latest(t))
}

// space returns the free bytes on the target.
func (f *fullPool) space(t *testing.T) uint64 {
	t.Helper()
	space, err := f.pool.Space()
	must(t, err)
	return space.Free
}

// wantSecond checks that the second snapshot is received from the start once there is space.
func (f *fullPool) wantSecond(t *testing.T) {
	t.Helper()
	got := f.finish(t, formatV1, f.second, f.first)
	if got.ResumedBytes != 0 {
		t.Errorf("resumed at %d, though nothing was kept", got.ResumedBytes)
	}
}

func progs(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "btrfs", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("btrfs %v: %v\n%s", args, err, out)
	}
	return string(out)
}

//test:full
func TestReceive_FullPoolLeavesNothing(t *testing.T) {
	f := newFullPool(t)
	ballast := filepath.Join(f.pool.Path(), "ballast")
	file, err := os.Create(ballast)
	must(t, err)
	must(t, errors.Join(unix.Fallocate(int(file.Fd()), 0, 0, int64(f.space(t)-room)), file.Close()))
	f.wantFull(t, unix.ENOSPC)
	if free := f.space(t); free < room-reserve {
		t.Errorf("%d bytes are free when the receive has failed, want nearly %d", free, room)
	}
	must(t, os.Remove(ballast))
	f.wantSecond(t)
}

// reserve is the space that a pool sets aside for deletions when it can.
const reserve = 4 << 20

//test:full
func TestReceive_ExceededQuotaLeavesNothing(t *testing.T) {
	f := newFullPool(t)
	pool := f.pool.Path()
	must(t, btrfstest.EnableSimpleQuota(pool))
	progs(t, "qgroup", "create", "1/1", pool)
	progs(t, "qgroup", "assign", "0/5", "1/1", pool) // new subvolumes inherit the group
	progs(t, "qgroup", "limit", fmt.Sprint(room), "1/1", pool)
	f.wantFull(t, unix.EDQUOT)
	if used := f.charged(t); used > reserve+1<<20 {
		t.Errorf("%d bytes are charged when the receive has failed", used)
	}
	progs(t, "qgroup", "limit", "none", "1/1", pool)
	f.wantSecond(t)
}

// charged returns the bytes used by quota group 1/1.
func (f *fullPool) charged(t *testing.T) (bytes uint64) {
	t.Helper()
	for line := range strings.Lines(progs(t, "qgroup", "show", "--raw", f.pool.Path())) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[0] == "1/1" {
			_, err := fmt.Sscan(fields[1], &bytes)
			must(t, err)
			return bytes
		}
	}
	t.Fatal("there is no group 1/1")
	return 0
}
