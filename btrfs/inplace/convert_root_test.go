//go:build root

package inplace_test

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/pooltest"
)

// convertCase is a folder that a shell script has filled.
type convertCase struct {
	revertCase
	name string
}

const (
	atTop   = "music"
	inShare = "share/media/music"
)

func newConvertCase(t *testing.T, name, script string) *convertCase {
	t.Helper()
	p := pooltest.NewPool(t, "")
	pooltest.NewShare(t, p, "share")
	c := &convertCase{T: t, pool: p, dir: filepath.Join(p.Path(), name), name: name}
	pooltest.Must(t, os.MkdirAll(c.dir, 0o755))
	c.sh(script)
	return c
}

// convert runs each function once, when its step begins.
func (c *convertCase) convert(at map[inplace.ConvertStep]func()) (inplace.Conversion, error) {
	c.Helper()
	folder, err := inplace.On(c.pool).FindFolder(c.Context(), c.name)
	pooltest.Must(c.T, err)
	return inplace.On(c.pool).Convert(c.Context(), folder, func(step inplace.ConvertStep) {
		if do := at[step]; do != nil {
			delete(at, step)
			do()
		}
	})
}

func (c *convertCase) settle() {
	c.Helper()
	pending, err := inplace.On(c.pool).PendingConversions()
	pooltest.Must(c.T, err)
	for _, one := range pending {
		_, err := inplace.On(c.pool).SettleConversion(c.Context(), one, func(inplace.ConvertStep) {})
		pooltest.Must(c.T, err)
	}
}

func (c *convertCase) isShare() bool {
	_, err := c.pool.Share(c.Context(), c.name)
	return err == nil
}

func (c *convertCase) wantNoLeftovers() {
	c.Helper()
	top := c.pool.Path()
	c.wantOutput("find "+top+" -name '.btrmesh-*' -o -name 'btrmesh-v1-*' -o -path '*/converting/*'", "")
}

// everyKindOfFile has all that a conversion must keep.
const everyKindOfFile = `
	mkdir -p vm deep/er/still packed empty locked; chattr +C vm; chattr +c packed
	head -c 3000000 /dev/urandom > vm/disk.img; touch plain.img; chattr +C plain.img; head -c 70000 /dev/urandom >> plain.img
	seq 100000 > packed/text; echo small > deep/er/still/inline; seq 9999 > raw; chattr +m raw; chattr +dAS deep/er/still/inline
	truncate -s 50M sparse; echo data | dd of=sparse bs=1M seek=20 conv=notrunc status=none; fallocate -l 1M reserved
	seq 5000 > first; ln first deep/second; ln -s ../first deep/link; mkfifo pipe; mknod null c 1 3
	echo a | tee locked/fixed locked/log $'odd\n\xff' > setuid; chown -h 12:34 . first deep/link setuid; chmod 4751 setuid; chmod 2775 .
	chattr +i locked/fixed; chattr +a locked/log; chattr +i locked; touch -h -d 2001-02-03 deep/link first deep .`

// aclForUser77 is "user::rwx user:77:rw- group::r-x mask::rwx other::---" as the kernel stores it.
const aclForUser77 = "\x02\x00\x00\x00" + "\x01\x00\x07\x00\xff\xff\xff\xff" + "\x02\x00\x06\x00\x4d\x00\x00\x00" +
	"\x04\x00\x05\x00\xff\xff\xff\xff" + "\x10\x00\x07\x00\xff\xff\xff\xff" + "\x20\x00\x00\x00\xff\xff\xff\xff"

//test:full
func TestConvert_KeepsEverything(t *testing.T) {
	const flags = `find . \( -type f -o -type d \) -print0 | sort -z | xargs -0 lsattr -d; stat -c '%a %u %g %Y' .`
	for _, name := range []string{atTop, inShare} {
		c := newConvertCase(t, name, everyKindOfFile)
		for _, entry := range []string{".", "deep", "first", "vm"} {
			pooltest.Must(t, unix.Setxattr(c.dir+"/"+entry, "user.note", []byte(entry), 0))
			pooltest.Must(t, unix.Setxattr(c.dir+"/"+entry, "system.posix_acl_access", []byte(aclForUser77), 0))
		}
		pooltest.Must(t, unix.Setxattr(c.dir, "system.posix_acl_default", []byte(aclForUser77), 0))
		wantFlags := c.sh(flags)
		pooltest.Must(t, c.pool.SyncFS())
		want, err := btrfstest.DigestSparse(c.dir)
		pooltest.Must(t, err)
		const extents = "filefrag -e vm/disk.img | grep -E '^ +0:' | cut -d: -f3"
		wantExtents := c.sh(extents)

		done, err := c.convert(nil)
		pooltest.Must(t, err)
		if !c.isShare() || done.Files != 12 || done.Late != 0 {
			t.Fatalf("the conversion of %s has the result %+v", name, done)
		}
		dropCaches(t, c.dir+"/vm")
		have, err := btrfstest.DigestSparse(c.dir)
		pooltest.Must(t, err)
		if diff := btrfstest.Diff(want, have); diff != "" {
			t.Errorf("the share differs from the folder:\n%s", diff)
		}
		if have := c.sh(flags); have != wantFlags {
			t.Errorf("the flags are\n%s\nwant\n%s", have, wantFlags)
		}
		if have := c.sh(extents); have != wantExtents {
			t.Errorf("the image is at %q instead of %q", have, wantExtents)
		}
		c.wantNoLeftovers()
	}
}

func TestConvert_Refusals(t *testing.T) {
	for script, want := range map[string]inplace.Obstacle{
		"mkdir d; subvolumes d/inner":                      inplace.ObstacleSubvolume,
		"ln file ../outside":                               inplace.ObstacleHardLink,
		"mkdir d; mount -t tmpfs none d":                   inplace.ObstacleMount,
		"mkdir d ../shown; mount --bind d ../shown":        inplace.ObstacleMount,
		"chattr +i .":                                      inplace.ObstacleLocked,
		"btrfs property set \"$(realpath ../..)\" ro true": inplace.ObstacleReadOnly,
	} {
		c := newConvertCase(t, inShare, "echo kept > file; "+script)
		_, err := c.convert(nil)
		if refused, ok := errors.AsType[*inplace.UnconvertibleError](err); !ok || refused.Obstacle != want || c.isShare() {
			t.Errorf("after %q, the error is %v", script, err)
		}
		c.wantOutput("umount d ../shown 2>/dev/null || true; cat file", "kept")
		c.wantNoLeftovers()
	}
}

func TestConvert_RefusesTheMountOfAContainer(t *testing.T) {
	c := newConvertCase(t, atTop, "echo kept > file")
	container := exec.Command("unshare", "--mount", "sh", "-c", `mount --bind "$0" "$1" && echo && exec sleep 60`, c.dir, t.TempDir())
	ready, err := container.StdoutPipe()
	pooltest.Must(t, err)
	pooltest.Must(t, container.Start())
	_, err = ready.Read(make([]byte, 1))
	pooltest.Must(t, err)
	_, err = c.convert(nil)
	pooltest.Must(t, container.Process.Kill())
	_ = container.Wait() // it was killed
	if refused, ok := errors.AsType[*inplace.UnconvertibleError](err); !ok || refused.Process == "" {
		t.Errorf("the error is %v", err)
	}
}

func TestConvert_RefusesAFileThatIsOpenedDuringTheCopy(t *testing.T) {
	c := newConvertCase(t, atTop, "echo old > db")
	var db *os.File
	_, err := c.convert(map[inplace.ConvertStep]func(){inplace.ConvertCopy: func() { db = appendingTo(t, c.dir+"/db") }})
	if !errors.As(err, new(*btrfs.InUseError)) || c.isShare() {
		t.Fatalf("the error is %v", err)
	}
	pooltest.Must(t, db.Close())
	c.wantNoLeftovers()
}

func TestFindFolder_RefusesOtherPaths(t *testing.T) {
	c := newConvertCase(t, atTop, "touch file; ln -s . link; mkdir -m 700 ../.btrmesh")
	for name, want := range map[string]error{
		c.pool.Path(): fs.ErrInvalid, ".btrmesh": fs.ErrInvalid, c.pool.Path() + "/.btrmesh": fs.ErrInvalid, "../x": fs.ErrInvalid,
		"typo": fs.ErrNotExist, t.TempDir(): fs.ErrNotExist, "music/file": unix.ENOTDIR, c.dir + "/link": unix.ENOTDIR,
	} {
		_, err := inplace.On(c.pool).FindFolder(t.Context(), name)
		pooltest.WantError(t, err, want)
	}
}

func appendingTo(t *testing.T, name string) *os.File {
	t.Helper()
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND, 0)
	pooltest.Must(t, err)
	return file
}

// inHeld returns a function that runs a script in the directory that has the folder's path now.
func (c *convertCase) inHeld() (run func(script string)) {
	held := pooltest.OpenDir(c.T, c.dir)
	return func(script string) { c.sh(fmt.Sprintf("cd -P /proc/%d/fd/%d; %s", os.Getpid(), held.Fd(), script)) }
}

func TestConvert_CarriesOverLateChanges(t *testing.T) {
	const before = `mkdir -p d/gone moved; for f in log shrunk saved mode d/gone/f moved/f kind; do seq 3000 > $f; done; ln -s a link`
	const late = `echo more >> log; truncate -s 5 shrunk; echo new > tmp; mv tmp saved; chmod 600 mode; chown 5 d; rm -r d/gone; mv moved d/there
		rm kind; mkdir kind; echo x > kind/f; ln kind/f kind/g; ln -sfn b link; mkdir vm; chattr +C vm; seq 9999 > vm/img; subvolumes inner`
	const list = `find . -printf '%p %y %m %u %n %l\n' | sort; find . -type f | sort | xargs md5sum; lsattr -d vm vm/img`
	want := newConvertCase(t, atTop, before+"; "+late).sh(list)
	for _, step := range []inplace.ConvertStep{inplace.ConvertCompare, inplace.ConvertEvacuate} {
		c := newConvertCase(t, inShare, before)
		inHeld := c.inHeld()
		script, after := late, ""
		if step == inplace.ConvertCompare { // the swap would be refused
			script, after = strings.TrimSuffix(late, "; subvolumes inner"), "subvolumes inner; "
		}
		done, err := c.convert(map[inplace.ConvertStep]func(){step: func() { inHeld(script) }})
		pooltest.Must(t, err)
		if have := c.sh(after + list); have != want || len(done.Conflicts) > 0 {
			t.Errorf("after changes at step %s, with %+v, the share has\n%s\nwant\n%s", step, done, have, want)
		}
		c.wantNoLeftovers()
	}
}

func TestConvert_KeepsBothOfTwoVersions(t *testing.T) {
	c := newConvertCase(t, atTop, "echo old | tee both deleted replaced")
	inHeld := c.inHeld()
	done, err := c.convert(map[inplace.ConvertStep]func(){inplace.ConvertEvacuate: func() {
		inHeld("echo late | tee both replaced new; rm deleted")
		c.sh("for f in both deleted new; do echo newer > tmp; mv tmp $f; done; rm replaced")
	}})
	pooltest.Must(t, err)
	c.wantOutput("grep . *", "both:newer both.conflict-1:late deleted:newer new:newer new.conflict-1:late replaced:late")
	if !slices.Equal(done.Conflicts, []string{"both.conflict-1", "new.conflict-1"}) {
		t.Errorf("the conflicts are %q", done.Conflicts)
	}
}

func TestConvert_WaitsForAFileThatStaysOpen(t *testing.T) {
	c := newConvertCase(t, inShare, "echo 1 > log; echo kept > other")
	var log *os.File
	_, err := c.convert(map[inplace.ConvertStep]func(){inplace.ConvertSwap: func() {
		log = appendingTo(t, c.dir+"/log")
		_, err := log.WriteString("2\n")
		pooltest.Must(t, err)
	}})
	if !errors.As(err, new(*inplace.UnfinishedError)) {
		t.Fatalf("the error is %v", err)
	}
	c.wantOutput("cat *", "1 2 kept")
	_, err = log.WriteString("3\n")
	pooltest.Must(t, errors.Join(err, log.Close()))
	c.settle()
	c.wantOutput("cat *", "1 2 3 kept")
	c.wantNoLeftovers()
}

// startClient appends numbers to "log" and creates a file for each, below the directory at a path. stop returns the
// numbers whose writes succeeded.
func startClient(dir, log string) (stop func() (logged, created []string)) {
	var logged, created []string
	var client sync.WaitGroup
	done := make(chan struct{})
	client.Go(func() {
		for n := 0; ; n++ {
			word := log + strconv.Itoa(n)
			if file, err := os.OpenFile(dir+"/"+log, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644); err == nil {
				if _, err := fmt.Fprintln(file, word); errors.Join(err, file.Close()) == nil {
					logged = append(logged, word)
				}
			}
			if os.WriteFile(dir+"/d/"+word, []byte(word), 0o644) == nil {
				created = append(created, word)
			}
			select {
			case <-done:
				return
			case <-time.After(2 * time.Millisecond):
			}
		}
	})
	return func() (_, _ []string) {
		close(done)
		client.Wait()
		return logged, created
	}
}

// wantWrites checks the result of startClient. A log may be spread over conflicting versions.
func (c *convertCase) wantWrites(log string, logged, created []string) {
	c.Helper()
	lines := strings.Fields(c.sh("cat " + log + "*"))
	for _, word := range logged {
		if !slices.Contains(lines, word) {
			c.Fatalf("%s lacks the line %s", log, word)
		}
	}
	for _, word := range created {
		if content, err := os.ReadFile(c.dir + "/d/" + word); string(content) != word {
			c.Fatalf("%s has %q, %v", word, content, err)
		}
	}
}

const busyFolder = "mkdir d; touch by-path by-handle; for n in {1..20}; do seq $((n*500)) > d/$n; done"

func TestConvert_LosesNoWriteOfBusyClients(t *testing.T) {
	c := newConvertCase(t, inShare, busyFolder)
	stopByPath := startClient(c.dir, "by-path")
	stopByHandle := startClient(fmt.Sprint("/proc/self/fd/", pooltest.OpenDir(t, c.dir).Fd()), "by-handle")
	_, err := c.convert(nil)
	logged, created := stopByPath()
	heldLogged, heldCreated := stopByHandle()
	pooltest.Must(t, err)
	c.wantWrites("by-path", logged, created)
	c.wantWrites("by-handle", heldLogged, heldCreated)
	c.wantOutput("cat by-path", strings.Join(logged, " "))
	c.wantNoLeftovers()
}

const killedConvertVariable = "BTRMESH_TEST_KILLED_CONVERT"

// convertUntilKilled converts a folder, and dies at a number of checks of its context after the start of a step.
func convertUntilKilled(t *testing.T, job string) {
	t.Helper()
	var pool string
	var step inplace.ConvertStep
	var checks int
	_, err := fmt.Sscan(job, &pool, &step, &checks)
	pooltest.Must(t, err)
	p := pooltest.OpenPool(t, pool)
	folder, err := inplace.On(p).FindFolder(t.Context(), inShare)
	pooltest.Must(t, err)
	ctx := &fuse{Context: t.Context(), left: math.MaxInt}
	_, err = inplace.On(p).Convert(ctx, folder, func(begun inplace.ConvertStep) {
		if begun == step {
			ctx.left = min(ctx.left, checks)
		}
	})
	pooltest.Must(t, err)
}

//test:full
func TestConvert_LosesNoWriteWhenKilled(t *testing.T) {
	if job := os.Getenv(killedConvertVariable); job != "" {
		convertUntilKilled(t, job)
		return
	}
	for _, when := range []string{
		"copy 1", "copy 40", "compare 5", "swap 1", "evacuate 1", "evacuate 12", "merge 1", "merge 30", "remove 1", "remove 12",
	} {
		c := newConvertCase(t, inShare, busyFolder)
		const sums = "md5sum d/{1..20}"
		want := c.sh(sums)
		stopByPath := startClient(c.dir, "by-path")
		stopByHandle := startClient(fmt.Sprint("/proc/self/fd/", pooltest.OpenDir(t, c.dir).Fd()), "by-handle")
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), killedConvertVariable+"="+c.pool.Path()+" "+when)
		out, err := child.CombinedOutput()
		if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.Exited() {
			t.Fatalf("the conversion was not killed at %s: %v: %s", when, err, out)
		}
		c.settle()
		if !c.isShare() {
			_, err := c.convert(nil)
			pooltest.Must(t, err)
		}
		logged, created := stopByPath()
		heldLogged, heldCreated := stopByHandle()
		c.wantWrites("by-path", logged, created)
		c.wantWrites("by-handle", heldLogged, heldCreated)
		if have := c.sh(sums); have != want {
			t.Errorf("after a kill at %s, the files are\n%s\nwant\n%s", when, have, want)
		}
		c.wantNoLeftovers()
	}
}

func TestCountChanges_PassesOverConvertedFolders(t *testing.T) {
	c := newConvertCase(t, inShare, "mkdir d; touch {1..20} d/{1..5} ../other")
	outer := c.pool.Path() + "/share"
	var snapshots []btrfs.UUID
	take := func() {
		snapshots = append(snapshots, uuidAt(t, snapshotAt(t, outer, fmt.Sprint(c.pool.Path(), "/", len(snapshots)), true)))
	}
	take()
	_, err := c.convert(map[inplace.ConvertStep]func(){inplace.ConvertEvacuate: take, inplace.ConvertRemove: take})
	pooltest.Must(t, err)
	c.sh("rm ../other")
	share, err := c.pool.Share(t.Context(), "share")
	pooltest.Must(t, err)
	folders, err := inplace.On(c.pool).ConvertedFolders(share)
	if err != nil || len(folders) != 1 || !folders[0].InPlace {
		t.Fatalf("the converted folders are %+v, %v; want one in its place", folders, err)
	}
	paths := []string{folders[0].Path, folders[0].Aside}
	take()
	for _, before := range snapshots[:3] {
		request := btrfs.CountRequest{Before: before, After: snapshots[3], Moved: &btrfs.Directories{Paths: paths}}
		if changes, err := c.pool.CountChanges(t.Context(), request); err != nil || changes.Deleted != 1 {
			t.Errorf("the changes are %+v, %v; want one deletion", changes, err)
		}
	}
	c.sh("cd ..; mv music renamed; subvolumes music")
	want := inplace.ConvertedFolder{Path: paths[0], Aside: paths[1], Share: uuidAt(t, filepath.Join(outer, paths[0], "../renamed"))}
	if folders, err := inplace.On(c.pool).ConvertedFolders(share); err != nil || len(folders) != 1 || folders[0] != want {
		t.Errorf("after a rename, the converted folders are %+v, %v; want %+v", folders, err, want)
	}
}
