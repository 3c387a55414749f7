//go:build root

package inplace_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/btrfs/receive"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/pooltest"
)

var revertSeeds = flag.Uint64("revert.seeds", 4, "seeds for each ancestry in TestRevert_RandomTrees")

// fuse is a context that kills the process at a given check for cancellation. Those occur between steps
// and while a file is half restored.
type fuse struct {
	context.Context //nolint:containedctx // it is a context
	left            int
}

func (f *fuse) Err() error {
	if f.left--; f.left < 0 {
		return unix.Kill(os.Getpid(), unix.SIGKILL)
	}
	return nil
}

// killedRevert describes a revert for a child process.
type killedRevert struct {
	Pool, Share string
	To          btrfs.UUID
	Checks      int // that succeed after the plan
}

const killedRevertVariable = "BTRMESH_TEST_KILLED_REVERT"

// revertIfChild runs the revert that the parent asked for, if there is one.
func revertIfChild(t *testing.T) (isChild bool) {
	t.Helper()
	text := os.Getenv(killedRevertVariable)
	if text == "" {
		return false
	}
	var job killedRevert
	pooltest.Must(t, json.Unmarshal([]byte(text), &job))
	p := pooltest.OpenPool(t, job.Pool)
	share, err := p.Share(t.Context(), job.Share)
	pooltest.Must(t, err)
	r := inplace.RevertRequest{Share: share, To: job.To}
	ctx := &fuse{Context: t.Context(), left: math.MaxInt}
	_, err = inplace.On(p).PlanRevert(ctx, r)
	pooltest.Must(t, err)
	ctx.left = math.MaxInt - ctx.left + job.Checks
	_, err = inplace.On(p).Revert(ctx, r)
	pooltest.Must(t, err)
	return true
}

// revertAndKill runs a revert in a child process, and reports whether that was killed before it finished.
func revertAndKill(t *testing.T, p *btrfs.Pool, r inplace.RevertRequest, checks int) bool {
	t.Helper()
	job, err := json.Marshal(killedRevert{Pool: p.Path(), Share: r.Share.Name, To: r.To, Checks: checks})
	pooltest.Must(t, err)
	child := exec.Command(os.Args[0], "-test.run=^TestRevert_RandomTrees$")
	child.Env = append(os.Environ(), killedRevertVariable+"="+string(job))
	out, err := child.CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); err != nil && (!ok || exit.Exited()) {
		t.Fatalf("%v: %s", err, out)
	}
	return err != nil
}

// sendTo receives a snapshot in dir, which it creates, and returns the path of the copy.
func sendTo(t *testing.T, dir, snapshot string) string {
	t.Helper()
	pooltest.Must(t, os.MkdirAll(dir, 0o755))
	stream := filepath.Join(t.TempDir(), "stream")
	pooltest.Run(t, "btrfs", "send", "-q", "-f", stream, snapshot)
	pooltest.Run(t, "btrfs", "receive", "-f", stream, dir)
	return filepath.Join(dir, filepath.Base(snapshot))
}

// replicate sends a snapshot to another pool. If it has a parent, own is that snapshot in the other pool.
func replicate(t *testing.T, from, to *btrfs.Pool, s btrfs.Snapshot, parent btrfs.UUID, own ...btrfs.Snapshot) receive.Received {
	t.Helper()
	stream, _ := pooltest.Send(t, from, btrfs.SendRequest{Snapshot: s.UUID, Parent: parent})
	spec := receive.Spec{
		Own:    own,
		Source: "SOURCEAAAAAAAAAAAAAAAAAAAA", SourceName: "attic", Share: "share", ShareUUID: s.ShareUUID, Task: "task", Run: 1,
		Snapshot: s.Origin, CTransID: s.CTransID, Taken: s.Time,
	}
	if len(own) > 0 {
		spec.Parent = own[0].UUID
	}
	got, err := receive.NewTarget(to, slog.New(slog.DiscardHandler)).Receive(t.Context(), spec, bytes.NewReader(stream))
	pooltest.Must(t, err)
	return got
}

func snapshotAt(t *testing.T, from, to string, readOnly bool) string {
	t.Helper()
	source, err := os.Open(from)
	pooltest.Must(t, err)
	pooltest.Must(t, btrfs.CreateSnapshot(pooltest.OpenDir(t, filepath.Dir(to)), filepath.Base(to), source, readOnly))
	pooltest.Must(t, source.Close())
	return to
}

func uuidAt(t *testing.T, path string) btrfs.UUID {
	t.Helper()
	s, err := btrfs.Info(pooltest.OpenDir(t, path))
	pooltest.Must(t, err)
	return s.UUID
}

// ancestries holds functions that return the path of a snapshot to revert to. The share has files already,
// and is changed afterwards. work is the path of the pool.
var ancestries = map[string]func(t *testing.T, share, work string, seed uint64) string{
	"own snapshot": func(t *testing.T, share, work string, _ uint64) string {
		t.Helper()
		return snapshotAt(t, share, work+"/to", true)
	},
	"received descendant": func(t *testing.T, share, work string, seed uint64) string {
		t.Helper()
		home, remote := pooltest.OpenPool(t, work), pooltest.NewPool(t, "")
		original, err := home.Share(t.Context(), share)
		pooltest.Must(t, err)
		base := pooltest.Snapshot(t, home, original, "task")
		replica := replicate(t, home, remote, base, btrfs.UUID{})
		pooltest.Must(t, receive.NewTarget(remote, slog.New(slog.DiscardHandler)).Restore(t.Context(), replica, "promoted"))
		promoted, err := remote.Share(t.Context(), "promoted")
		pooltest.Must(t, err)
		pooltest.Must(t, btrfstest.Mutate(promoted.Path, seed+1000, 100))
		replicate(t, remote, home, pooltest.Snapshot(t, remote, promoted, "task"), replica.UUID, base)
		found, err := filepath.Glob(work + "/.btrmesh/replicas/*/*/*/data")
		pooltest.Must(t, err)
		return found[0]
	},
	"descendant of deleted snapshots": func(t *testing.T, share, work string, seed uint64) string {
		t.Helper()
		base := snapshotAt(t, share, work+"/base", true)
		branch := snapshotAt(t, base, work+"/branch", false)
		pooltest.Must(t, btrfstest.Mutate(branch, seed+1000, 100))
		to := snapshotAt(t, branch, work+"/to", true)
		pooltest.Run(t, "btrfs", "subvolume", "delete", base, branch)
		return to
	},
	"unrelated copy": func(t *testing.T, share, work string, _ uint64) string {
		t.Helper()
		return sendTo(t, work+"/in", snapshotAt(t, share, work+"/to", true))
	},
	"unrelated tree with the same names": func(t *testing.T, _, work string, seed uint64) string {
		t.Helper()
		pooltest.Must(t, btrfs.CreateSubvolume(pooltest.OpenDir(t, work), "other"))
		pooltest.Must(t, btrfstest.Mutate(work+"/other", seed, 150))
		pooltest.Must(t, btrfstest.Mutate(work+"/other", seed+1000, 100))
		return snapshotAt(t, work+"/other", work+"/to", true)
	},
}

//test:long
func TestRevert_RandomTrees(t *testing.T) {
	if revertIfChild(t) {
		return
	}
	for name, makeSnapshot := range ancestries {
		for seed := range *revertSeeds {
			t.Run(fmt.Sprintf("%s/%d", name, seed), func(t *testing.T) {
				p := pooltest.NewPool(t, []string{"", "compress=zstd"}[seed%2])
				share := pooltest.NewShare(t, p, "share")
				mounted := pooltest.Bind(t, share.Path)
				pooltest.Must(t, btrfstest.Mutate(mounted, seed, 300))
				if seed%4 == 3 { // enough leaves for some to stay shared
					pooltest.Must(t, btrfstest.Fill(mounted+"/bulk", 2000, 0, 3000, seed))
				}
				to := makeSnapshot(t, share.Path, p.Path(), seed)
				r := inplace.RevertRequest{Share: share, To: uuidAt(t, to)}
				rng := rand.New(rand.NewPCG(seed, 0))

				// The second round starts from a share that has been reverted before.
				for round := range uint64(2) {
					pooltest.Must(t, btrfstest.Mutate(mounted, seed+2000+round, 150))
					if rng.IntN(2) == 0 {
						pooltest.Must(t, btrfstest.MutateRoot(mounted, seed))
					}
					killed := (seed+round)%2 == 0
					for tries := 0; killed && tries < 8; tries++ {
						killed = revertAndKill(t, p, r, rng.IntN(60))
					}
					fromSaved := r
					if (seed/2+round)%2 == 0 {
						fromSaved.Saved = uuidAt(t, snapshotAt(t, share.Path, fmt.Sprint(p.Path(), "/saved", round), true))
					}
					revert(t, p, fromSaved)
					wantSameTree(t, mounted, to)
				}
				before := identities(t, mounted)
				if again := revert(t, p, r); again != (inplace.Reversion{}) {
					t.Errorf("the second revert changed %+v", again)
				}
				wantUntouched(t, mounted, before)
			})
		}
	}
}

// revert runs a revert and checks that it matches its plan.
func revert(t *testing.T, p *btrfs.Pool, r inplace.RevertRequest) inplace.Reversion {
	t.Helper()
	plan, err := inplace.On(p).PlanRevert(t.Context(), r)
	pooltest.Must(t, err)
	done, err := inplace.On(p).Revert(t.Context(), r)
	pooltest.Must(t, err)
	if done != plan {
		t.Errorf("Revert() = %+v, but the plan was %+v", done, plan)
	}
	return done
}

func wantSameTree(t *testing.T, share, snapshot string) {
	t.Helper()
	dropCaches(t, share)
	dropCaches(t, snapshot)
	info, err := btrfs.Info(pooltest.OpenDir(t, snapshot))
	pooltest.Must(t, err)
	digest := btrfstest.DigestSparse
	if !info.ReceivedUUID.IsZero() { // see TestRevert_ReceivedZerosEqualHoles
		digest = btrfstest.Digest
	}
	have, err := digest(share)
	pooltest.Must(t, err)
	want, err := digest(snapshot)
	pooltest.Must(t, err)
	if diff := btrfstest.Diff(want, have); diff != "" {
		t.Fatalf("the share differs from the snapshot:\n%s", diff)
	}
}

// dropCaches evicts the files below dir from the page cache, so that their extents are read.
func dropCaches(t *testing.T, dir string) {
	t.Helper()
	pooltest.Must(t, filepath.WalkDir(dir, func(at string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		file, err := os.Open(at)
		if err != nil {
			return err
		}
		return errors.Join(unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED), file.Close())
	}))
}

// identity changes whenever an inode is modified or replaced.
type identity struct {
	inode uint64
	ctime unix.Timespec
}

func identityOf(t *testing.T, path string) identity {
	t.Helper()
	var st unix.Stat_t
	pooltest.Must(t, unix.Lstat(path, &st))
	return identity{inode: st.Ino, ctime: st.Ctim}
}

func identities(t *testing.T, dir string) map[string]identity {
	t.Helper()
	all := map[string]identity{}
	pooltest.Must(t, filepath.WalkDir(dir, func(at string, _ fs.DirEntry, err error) error {
		all[at[len(dir):]] = identityOf(t, at)
		return err
	}))
	return all
}

func wantUntouched(t *testing.T, dir string, before map[string]identity) {
	t.Helper()
	for name, was := range before {
		if now := identityOf(t, dir+name); now != was {
			t.Errorf("%q was touched: %+v, then %+v", name, was, now)
		}
	}
}

//test:full
func TestRevert_LeavesUnchangedFilesAlone(t *testing.T) {
	for _, name := range []string{"own snapshot", "descendant of deleted snapshots", "unrelated copy"} {
		t.Run(name, func(t *testing.T) {
			p := pooltest.NewPool(t, "")
			share := pooltest.NewShare(t, p, "share")
			pooltest.Must(t, btrfstest.Fill(share.Path, 600, 0, 20_000, 1))
			original := identities(t, share.Path)
			to := ancestries[name](t, share.Path, p.Path(), 1)
			inSnapshot := identities(t, to)
			pooltest.Must(t, btrfstest.Mutate(share.Path, 2, 100))
			unchanged := map[string]identity{}
			for at, now := range identities(t, share.Path) {
				isFile := len(at) == len("/d0000/f000000")
				if isFile && now == original[at] && (name == "unrelated copy" || now == inSnapshot[at]) {
					unchanged[at] = now
				}
			}
			if len(unchanged) < 50 {
				t.Fatalf("only %d files are unchanged", len(unchanged))
			}
			revert(t, p, inplace.RevertRequest{Share: share, To: uuidAt(t, to)})
			wantSameTree(t, share.Path, to)
			wantUntouched(t, share.Path, unchanged)
		})
	}
}
