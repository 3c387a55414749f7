//go:build root

package inplace_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/pooltest"
)

// revertCase is a share with a snapshot.
type revertCase struct {
	*testing.T
	pool    *btrfs.Pool
	dir, to string
	request inplace.RevertRequest
}

// newRevertCase runs one shell script in a new share, takes a snapshot, and runs another.
func newRevertCase(t *testing.T, before, after string) *revertCase {
	t.Helper()
	p := pooltest.NewPool(t, "")
	share := pooltest.NewShare(t, p, "share")
	c := &revertCase{T: t, pool: p, dir: share.Path, request: inplace.RevertRequest{Share: share}}
	c.sh(before)
	c.use(snapshotAt(t, c.dir, p.Path()+"/to", true))
	c.sh(after)
	return c
}

func (c *revertCase) use(snapshot string) {
	c.to = snapshot
	c.request.To = uuidAt(c.T, snapshot)
}

func (c *revertCase) sh(script string) string {
	c.Helper()
	return pooltest.Run(c.T, "bash", "-ec", `cd "$0"; subvolumes() { for s; do btrfs -q subvolume create $s; done; }; `+script, c.dir)
}

func (c *revertCase) revert() inplace.Reversion {
	c.Helper()
	done := revert(c.T, c.pool, c.request)
	if again := revert(c.T, c.pool, c.request); again != (inplace.Reversion{}) {
		c.Errorf("the second revert changed %+v", again)
	}
	return done
}

func (c *revertCase) revertAndCompare() inplace.Reversion {
	c.Helper()
	done := c.revert()
	wantSameTree(c.T, c.dir, c.to)
	return done
}

func (c *revertCase) wantOutput(script, want string) {
	c.Helper()
	if got := strings.Join(strings.Fields(c.sh(script)), " "); got != want {
		c.Errorf("%s printed %q, want %q", script, got, want)
	}
}

func (c *revertCase) wantSameFlags() {
	c.Helper()
	const list = `find . \( -type f -o -type d \) | sort | xargs lsattr -d`
	if have, want := c.sh(list), c.sh("cd ../to; "+list); have != want {
		c.Errorf("the flags are\n%s\nwant\n%s", have, want)
	}
}

func TestRevert_ForgedSizeAndTime(t *testing.T) {
	for _, related := range []bool{true, false} {
		c := newRevertCase(t, "head -c 3000000 /dev/urandom > big; echo secret > small",
			`for f in big small; do printf XXXX | dd of=$f bs=1 seek=2 conv=notrunc; touch -r ../to/$f $f; done`)
		if !related {
			c.use(sendTo(t, c.pool.Path()+"/in", c.to))
		}
		inode := identityOf(t, c.dir+"/big").inode
		if done := c.revertAndCompare(); done.Replaced != 2 || done.Bytes != 3000007 {
			t.Errorf("Revert() = %+v", done)
		}
		if identityOf(t, c.dir+"/big").inode != inode {
			t.Error("the file has a new inode")
		}
		if shared, err := btrfstest.Shared(c.to+"/big", c.dir+"/big"); related && shared < 3000000 || err != nil {
			t.Errorf("%d bytes are shared: %v", shared, err)
		}
	}
}

func TestRevert_RenamesDirectoriesBack(t *testing.T) {
	c := newRevertCase(t, "mkdir -p a/b/c x y; touch a/b/c/f x/1 y/2",
		"mv a/b/c c; mv a/b c/b; mv a c/b/a; mv x t; mv y x; mv t y")
	file := identityOf(t, c.dir+"/c/f")
	if done := c.revertAndCompare(); done.Restored+done.Replaced+done.Removed != 0 || done.Directories != 5 {
		t.Errorf("Revert() = %+v, want five moved directories", done)
	}
	wantUntouched(t, c.dir, map[string]identity{"/a/b/c/f": file})
}

func TestRevert_CollidingInodeNumbers(t *testing.T) {
	c := newRevertCase(t, "mkdir d", "")
	branch := snapshotAt(t, c.to, c.pool.Path()+"/branch", false)
	c.sh("echo ours > d/f; mkdir d/g; echo ours > d/g/h; cd ../branch; echo them > d/f; echo them > d/g; mkdir d/h")
	c.use(snapshotAt(t, branch, c.pool.Path()+"/theirs", true))
	c.revertAndCompare()
}

func TestRevert_PathsBeyondPathMax(t *testing.T) {
	const descend = `n=$(printf %0200d 0); for i in $(seq 30); do mkdir -p $n; cd $n; done; `
	c := newRevertCase(t, descend+"echo old > f", descend+"rm f; mkdir f; touch f/g")
	c.revert()
	c.wantOutput(descend+"cat f", "old")
	c.sh("rm -r 0*")
	c.revert()
	c.wantOutput(descend+"cat f", "old")
}

func TestRevert_DoesNotFollowSymlinks(t *testing.T) {
	c := newRevertCase(t, "mkdir d; echo inside > d/f; echo inside > g",
		"mkdir ../outside; echo outside > ../outside/f; rm -r d g; ln -s ../outside d; ln -s ../outside/f g")
	before := identities(t, c.pool.Path()+"/outside")
	c.revertAndCompare()
	wantUntouched(t, c.pool.Path()+"/outside", before)
}

const (
	lockedBefore = `mkdir d e gone; echo 1 | tee d/f e/log same linked gone/f plain; btrfs property set d/f compression lzo
		chattr +i same linked gone/f gone; chattr +a e/log; chattr +dA plain; chattr +D e`
	lockedAfter = `chattr -i linked gone gone/f; rm -r gone; ln linked link; echo 2 | tee -a d/f e/log plain; mkdir new; touch new/f
		chattr -dA plain; chattr -D e; mv e moved; chattr +i d/f d new/f new linked moved .`
)

//test:full
func TestRevert_LockedFiles(t *testing.T) {
	for checks := 0; ; checks += 3 {
		c := newRevertCase(t, lockedBefore, lockedAfter)
		same := identityOf(t, c.dir+"/same")
		killed := revertAndKill(t, c.pool, c.request, checks)
		c.revertAndCompare()
		c.wantSameFlags()
		wantUntouched(t, c.dir, map[string]identity{"/same": same})
		if !killed {
			return
		}
	}
}

func TestRevert_ReceivedSnapshotKeepsFlags(t *testing.T) {
	c := newRevertCase(t, "echo 1 | tee changed same; chattr +i same", "echo 2 > changed; chattr +i changed")
	c.use(sendTo(t, c.pool.Path()+"/in", c.to))
	c.revertAndCompare()
	c.wantOutput("lsattr -l changed same", "changed Immutable same Immutable")
}

func TestRevert_ReceivedZerosEqualHoles(t *testing.T) {
	c := newRevertCase(t, "head -c 1M /dev/zero > thinned; truncate -s 1M filled spoiled",
		`fallocate --dig-holes thinned; head -c 1M /dev/zero > filled; printf X | dd of=spoiled seek=9 conv=notrunc
		for f in *; do touch -r ../to/$f $f; done`)
	c.use(sendTo(t, c.pool.Path()+"/in", c.to))
	if done := c.revert(); done.Replaced != 1 {
		t.Errorf("Revert() = %+v, want one replaced file", done)
	}
	c.wantOutput("cmp spoiled ../to/spoiled; stat -c %b thinned", "0")
}

func TestPlanRevert_LockedFileNeedsCapability(t *testing.T) {
	c := newRevertCase(t, "echo 1 > f", "echo 2 > f; chattr +i f")
	err := onOwnThread(func() error {
		header, sets := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, [2]unix.CapUserData{}
		if err := unix.Capget(&header, &sets[0]); err != nil {
			return err
		}
		sets[0].Effective &^= 1 << unix.CAP_LINUX_IMMUTABLE
		if err := unix.Capset(&header, &sets[0]); err != nil {
			return err
		}
		_, err := inplace.On(c.pool).PlanRevert(t.Context(), c.request)
		return err
	})
	if err == nil || !strings.Contains(err.Error(), "CAP_LINUX_IMMUTABLE") {
		t.Errorf("PlanRevert() = %v, want an error that names the capability", err)
	}
}

// onOwnThread calls do on a thread that ends afterwards and is not the main thread.
func onOwnThread(do func() error) error {
	result := make(chan error)
	go func() {
		runtime.LockOSThread()
		if unix.Gettid() == os.Getpid() {
			defer runtime.UnlockOSThread()
			result <- onOwnThread(do)
			return
		}
		result <- do()
	}()
	return <-result
}

func TestRevert_NoCOW(t *testing.T) {
	const fill = "fill() { for f; do head -c 100000 /dev/urandom > $f; done; }; "
	c := newRevertCase(t,
		fill+`mkdir vm packed; fill vm/cow cow; ln -s x vm/link; touch nocow packed/nocow; chattr +C vm nocow packed/nocow
			btrfs property set packed compression zstd; fill nocow vm/disk packed/nocow`,
		fill+"rm vm/cow vm/link packed/nocow; : > cow; : > nocow; chattr +C cow; chattr -C nocow; fill cow nocow vm/disk")
	c.revertAndCompare()
	c.wantSameFlags()
	for _, name := range []string{"/vm/cow", "/vm/disk", "/cow", "/nocow", "/packed/nocow"} {
		if shared, err := btrfstest.Shared(c.to+name, c.dir+name); shared < 100000 || err != nil {
			t.Errorf("%s shares %d bytes: %v", name, shared, err)
		}
	}
}

func TestRevert_CopiesFilesWithoutChecksums(t *testing.T) {
	c := newRevertCase(t,
		"mount -o remount,nodatasum ..; head -c 100000 /dev/urandom > f; truncate -s 1M f; echo end >> f; truncate -s 2M f",
		"mount -o remount,datasum ..; rm f")
	if done := c.revertAndCompare(); done.NeedBytes < 100000 {
		t.Errorf("Revert() = %+v, want space for a copy", done)
	}
}

func TestRevert_ReplacesRunningProgram(t *testing.T) {
	c := newRevertCase(t, "cp /bin/true program; mkdir d; ln program d/link", "cat /bin/cat > program")
	program := exec.Command(c.dir + "/program")
	input, err := program.StdinPipe()
	pooltest.Must(t, err)
	pooltest.Must(t, program.Start())
	c.revertAndCompare()
	pooltest.Must(t, errors.Join(input.Close(), program.Wait()))
}

func TestRevert_NestedSubvolumes(t *testing.T) {
	c := newRevertCase(t, "mkdir a; echo 1 > a/f; subvolumes a/vm stays deleted plain",
		`mv a b; mkdir -p new/dir; touch new/junk; subvolumes new/dir/empty; echo 2 | tee b/vm/disk stays/disk
			btrfs -q subvolume delete deleted plain; mkdir plain; touch plain/junk; mkdir -p k/kept; touch k/kept/junk`)
	c.request.Keep = []string{"stays", "k/kept", "absent"}
	before := identities(t, c.dir+"/stays")
	c.revert()
	c.wantOutput("find * | LC_ALL=C sort", "a a/f a/vm b b/vm b/vm/disk deleted k k/kept new new/dir new/dir/empty plain stays stays/disk")
	wantUntouched(t, c.dir+"/stays", before)
}

func TestRevert_StubsInShare(t *testing.T) {
	c := newRevertCase(t, "subvolumes same file gone kept", "")
	snapshotAt(t, c.to, c.pool.Path()+"/restored", false)
	c.sh("btrfs -q subvolume delete file gone kept; echo 1 > file; mkdir kept")
	c.use(snapshotAt(t, c.dir, c.pool.Path()+"/later", true))
	share, err := c.pool.Share(t.Context(), "restored")
	pooltest.Must(t, err)
	c.dir, c.request.Share, c.request.Keep = share.Path, share, []string{"kept"}
	c.revert()
	c.wantOutput("ls; cat file", "file kept same 1")
}

func TestRevert_RefusesToDisplaceSubvolume(t *testing.T) {
	for _, before := range []string{"touch a", "mkdir a; touch a/vm", "mkdir -p a/vm; touch a/vm/f", "ln -s . a"} {
		c := newRevertCase(t, before, "rm -r a; mkdir a; btrfs -q subvolume create a/vm; touch new")
		was := identities(t, c.dir)
		_, err := inplace.On(c.pool).Revert(t.Context(), c.request)
		if conflict, ok := errors.AsType[*inplace.NestedConflictError](err); !ok || conflict.Path != "a/vm" {
			t.Errorf("after %q: Revert() = %v, want a conflict at a/vm", before, err)
		}
		wantUntouched(t, c.dir, was)
	}
}

func TestRevert_MountPoints(t *testing.T) {
	c := newRevertCase(t, "touch file", "mkdir -p new/mnt; touch new/junk")
	mounted := pooltest.Bind(t, c.dir)
	mountTmpfs := func(at string) {
		pooltest.Must(t, unix.Mount("tmpfs", at, "tmpfs", 0, ""))
		t.Cleanup(func() { pooltest.Must(t, unix.Unmount(at, 0)) })
	}
	mountTmpfs(mounted + "/new/mnt")
	pooltest.Must(t, os.WriteFile(mounted+"/new/mnt/other", nil, 0o644))
	c.revert()
	c.wantOutput("cd "+mounted+"; find *", "file new new/mnt new/mnt/other")

	c.sh("rm file; mkdir file")
	mountTmpfs(mounted + "/file")
	_, err := inplace.On(c.pool).PlanRevert(t.Context(), c.request)
	pooltest.WantError(t, err, unix.EBUSY)
}

func TestRevert_KeepsPrivateDirectory(t *testing.T) {
	c := newRevertCase(t, "mkdir -m 700 .btrmesh; echo 1 | tee f .btrmesh/state",
		"echo 2 | tee f .btrmesh/state; btrfs -q subvolume create .btrmesh/replica")
	c.pool = pooltest.OpenPool(t, c.dir)
	c.revert()
	c.wantOutput("cat f .btrmesh/state; ls .btrmesh", "1 2 replica state")
}

func TestRevert_NextSendIsSmall(t *testing.T) {
	c := newRevertCase(t, "", "")
	data := make([]byte, 8<<20)
	_, _ = rand.Read(data)
	pooltest.Must(t, os.WriteFile(c.dir+"/disk", data, 0o644))
	base := pooltest.Snapshot(t, c.pool, c.request.Share, "task")
	c.request.To = base.UUID
	pooltest.Must(t, os.WriteFile(c.dir+"/disk", bytes.Repeat([]byte("x"), 5<<20), 0o644))
	c.revert()
	stream, _ := pooltest.Send(t, c.pool, btrfs.SendRequest{Snapshot: pooltest.Snapshot(t, c.pool, c.request.Share, "task").UUID, Parent: base.UUID})
	if len(stream) > 4096 {
		t.Errorf("the stream has %d bytes", len(stream))
	}
}

//test:full
func TestRevert_StaysWithinQuota(t *testing.T) {
	const fill = "fill() { for i in $(seq 30); do head -c 1M /dev/urandom > $i.$1; done; sync -f .; }; "
	c := newRevertCase(t, fill+"btrfs quota enable ..; btrfs quota rescan -w ..; fill doc",
		fill+"rm *; fill locked; btrfs qgroup limit 40M .")
	c.request.Progress = func(int64, int64) { pooltest.Must(t, c.pool.Sync()) } // quotas are updated at a commit
	c.revertAndCompare()
}

// A deletion can drop whole leaves, so that no recent leaf of either tree has the lost items.
//
//test:full
func TestRevert_DroppedLeaves(t *testing.T) {
	c := newRevertCase(t, "", "")
	pooltest.Must(t, btrfstest.Fill(c.dir, 3000, 0, 1000, 1))
	c.sh("truncate -s 16M fragmented")
	pooltest.Scatter(t, c.dir+"/fragmented", 16<<20)
	c.use(snapshotAt(t, c.dir, c.pool.Path()+"/filled", true))
	c.sh("rm -r d001*; rm d0025/*; fallocate -p -o 1M -l 14M fragmented; touch -r ../filled/fragmented fragmented")
	if done := c.revertAndCompare(); done.Restored != 1100 || done.Replaced != 1 {
		t.Errorf("Revert() = %+v", done)
	}
}

//test:full
func TestPlanRevert_BusyShare(t *testing.T) {
	c := newRevertCase(t, "mkdir d; for i in $(seq 200); do echo old > d/$i; done", "")
	stop, stopped := make(chan struct{}), make(chan error)
	go func() {
		var err error
		for i := 0; err == nil; i++ {
			name := fmt.Sprint(c.dir, "/d/", i%200+1)
			err = errors.Join(os.Remove(name), os.WriteFile(name, []byte("new\n"), 0o644))
			select {
			case <-stop:
				stopped <- err
				return
			default:
			}
		}
		<-stop
		stopped <- err
	}()
	for range 20 {
		if _, err := inplace.On(c.pool).PlanRevert(t.Context(), c.request); err != nil {
			t.Error(err)
		}
	}
	close(stop)
	pooltest.Must(t, <-stopped)
}

//test:full
func TestPlanRevert_FilesAreSavedByRenameMeanwhile(t *testing.T) {
	c := newRevertCase(t, "for i in $(seq 2000); do echo old >$i; done", "for i in $(seq 2000); do echo newer >$i; done")
	client := exec.Command("bash", "-ec", `cd "$0"; for i in $(seq 2000 -4 1); do echo saved >tmp; mv tmp $i; done`, c.dir)
	pooltest.Must(t, client.Start())
	ended := make(chan error, 1)
	go func() { ended <- client.Wait() }()
	for len(ended) == 0 {
		if _, err := inplace.On(c.pool).PlanRevert(t.Context(), c.request); err != nil {
			t.Error(err)
			break
		}
	}
	pooltest.Must(t, <-ended)
}

func TestCheckIdle(t *testing.T) {
	if !btrfstest.InPIDNamespace(t) {
		return
	}
	c := newRevertCase(t, "touch f", "")
	share := c.request.Share
	pooltest.Must(t, c.pool.CheckIdle(t.Context(), share))

	file, err := os.OpenFile(c.dir+"/f", os.O_WRONLY, 0)
	pooltest.Must(t, err)
	err = c.pool.CheckIdle(t.Context(), share)
	if _, ok := errors.AsType[*btrfs.InUseError](err); !ok {
		t.Errorf("with an open file: CheckIdle() = %v", err)
	}
	pooltest.Must(t, file.Close())

	err = onOwnThread(func() error {
		if err := unix.Unshare(unix.CLONE_FS); err != nil {
			return err
		}
		if err := errors.Join(unix.Chdir("/"), unix.Chroot(c.dir)); err != nil {
			return err
		}
		return errors.Join(c.pool.CheckIdle(t.Context(), share), unix.Chroot("."))
	})
	if _, ok := errors.AsType[*btrfs.RootFileSystemError](err); !ok {
		t.Errorf("with the root directory in the share: CheckIdle() = %v", err)
	}

	// This is process 1. Move all of it into the share, except for the thread that checks.
	mounted := pooltest.Bind(t, c.dir)
	t.Chdir("/")
	err = onOwnThread(func() error {
		if err := unix.Unshare(unix.CLONE_FS); err != nil {
			return err
		}
		if err := onOwnThread(func() error { return unix.Chroot(mounted) }); err != nil {
			return err
		}
		return c.pool.CheckIdle(t.Context(), share)
	})
	pooltest.Must(t, unix.Chroot("."))
	if _, ok := errors.AsType[*btrfs.RootFileSystemError](err); !ok {
		t.Errorf("with process 1 in the share: CheckIdle() = %v", err)
	}
}

// BenchmarkRevert undoes 100 changes in shares of two sizes: 60 rewritten files, 20 deleted and 20 renamed.
// The cost must not grow with the share.
func BenchmarkRevert(b *testing.B) {
	check := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	for _, files := range []int{10_000, 100_000} {
		b.Run(fmt.Sprint(files, "_files"), func(b *testing.B) {
			p := btrfstest.NewPool(b, btrfstest.PoolOptions{Size: 4 << 30})
			top, err := os.Open(p.Path())
			check(err)
			check(errors.Join(btrfs.CreateSubvolume(top, "share"), top.Close()))
			share, err := p.Share(b.Context(), "share")
			check(err)
			check(btrfstest.Fill(share.Path, files, 3000, 4000, 1))
			var names []string
			check(filepath.WalkDir(share.Path, func(at string, e fs.DirEntry, err error) error {
				if err == nil && !e.IsDir() {
					names = append(names, at)
				}
				return err
			}))
			for b.Loop() {
				b.StopTimer()
				snap, err := p.Snapshot(b.Context(), share, "task", time.Now())
				check(err)
				for i := range 100 {
					switch name := names[i*files/100]; i % 5 {
					case 0:
						check(os.Remove(name))
					case 1:
						check(os.Rename(name, name+".locked"))
					default:
						check(os.WriteFile(name, make([]byte, 5000), 0o644))
					}
				}
				check(p.SyncFS())
				b.StartTimer()
				done, err := inplace.On(p).Revert(b.Context(), inplace.RevertRequest{Share: share, To: snap.UUID})
				check(err)
				if done.Restored+done.Replaced != 100 {
					b.Fatalf("Revert() = %+v", done)
				}
			}
		})
	}
}
