//go:build root

package restore

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/files/fileapi"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
)

// awaitPruned waits until only the target has the older snapshots.
func awaitPruned(f *lab.FileLab) {
	f.Tb.Helper()
	f.A.Eventually(lab.Patience, "the source prunes", func() bool {
		all, err := f.A.Pool.Snapshots(f.Tb.Context())
		return err == nil && len(all) == 1
	})
}

// restoreFile restores files and returns its result.
func restoreFile(a *lab.Appliance, args ...string) fileapi.FileRestore {
	a.T.Helper()
	var answer struct{ Item fileapi.FileRestore }
	if err := json.Unmarshal([]byte(a.Must(append([]string{"restore", "--json"}, args...)...)), &answer); err != nil {
		a.T.Fatal(err)
	}
	return answer.Item
}

// wantRows checks the beginning of each row of a list.
func wantRows(a *lab.Appliance, want []string, args ...string) {
	a.T.Helper()
	got := slices.Collect(strings.Lines(a.Must(append(args, "--no-header")...)))
	if !slices.EqualFunc(got, want, func(row, start string) bool { return strings.HasPrefix(row, start+"\t") }) {
		a.T.Errorf("%v printed %q, want %q", args, got, want)
	}
}

// downloadFile fetches a path through the socket and passes the body to read.
func downloadFile(a *lab.Appliance, path, at string, read func(io.Reader) error) error {
	dial := func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", a.Socket()) }
	client := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	resp, err := client.Get("http://btrmesh/v1/files/download?" + url.Values{"path": {path}, "at": {at}}.Encode())
	if err != nil {
		return err
	}
	defer resp.Body.Close() //nolint:errcheck // only read
	if !strings.HasPrefix(resp.Header.Get("Content-Disposition"), "attachment") {
		return errors.New("not an attachment: " + resp.Status)
	}
	return read(resp.Body)
}

func discardBody(r io.Reader) error {
	_, err := io.Copy(io.Discard, r)
	return err
}

//test:full
func TestFile_HistoryOnSourceTargetAndDisk(t *testing.T) {
	t.Parallel()
	f := lab.NewFileLab(t, lab.PoolSize)
	a, b := f.A, f.B
	first := f.Commit(`mkdir -m 750 dir; chown 7:8 dir; echo one >note; touch -d 2020-01-01 note
		echo latin >dir/$'caf\xe9'; echo same >same; btrfs subvolume create nested`)
	f.Commit(`echo two >note; touch -d 2020-01-01 note; rm -r dir; chmod u+r same`)
	third := f.Commit(`echo new >new`)
	awaitPruned(f)

	wantRows(a, []string{third, first}, "file", "versions", f.Share+"/note") // equal size and time
	wantRows(a, []string{third}, "file", "versions", "photos/same")
	wantRows(a, []string{"dir/", "note", "same"}, "file", "ls", "photos", "--at", first)
	wantRows(a, []string{"dir/"}, "file", "ls", "photos", "--deleted")
	wantRows(a, []string{`photos/dir/caf\xe9`}, "file", "find", "photos", "CAF*")
	changes := []string{"deleted\tdir/", "deleted\tdir/caf\\xe9", "added\tnew", "modified\tnote"}
	wantRows(a, changes, "snapshot", "diff", "photos", first, "latest")
	wantRows(a, changes, "snapshot", "diff", "photos", first)

	a.Refuses(problem.ExitConflict, "--overwrite", "restore", "photos/note", "--at", first)
	a.Refuses(problem.ExitNotFound, "range from", "restore", "photos/note", "--at", "3 days ago")
	a.Refuses(problem.ExitNotFound, "no snapshot from yesterday or earlier", "snapshot", "diff", "photos", "yesterday")
	a.Must("restore", "photos/note", "--at", first, "--overwrite", "--dry-run")
	f.WantText("note", "two\n")
	restoreFile(a, "photos/note", "--at", first, "--overwrite")
	f.WantText("note", "one\n")
	restoreFile(a, "photos/dir/caf\xe9")
	f.WantText("dir/caf\xe9", "latin\n")
	f.Shell(`test "$(stat -c %a:%u:%g dir)" = 750:7:8; rm same`)
	overwritten := restoreFile(a, "photos", "--at", first, "--overwrite")
	if warnings := overwritten.Warnings; !strings.Contains(strings.Join(phrase.Strings(warnings), "\n"), "nested") {
		t.Errorf("the warnings %q do not name the subvolume that never had a task", warnings)
	}
	f.WantText("same", "same\n")
	f.WantText("new", "new\n")

	a.Kill(syscall.SIGTERM)
	wantRows(b, []string{third, first}, "file", "versions", "photos/note")
	b.Refuses(problem.ExitUsage, "--to", "restore", "photos/note")
	restoreFile(b, `photos@nas-a/dir/caf\xe9`, "--to", f.Share+"/from-target")
	f.WantText("from-target", "latin\n")

	b.Kill(syscall.SIGTERM)
	disk := t.TempDir()
	lab.MustRun(t, "mount", "-o", "bind,ro", b.Pool.Path(), disk)
	t.Cleanup(func() { lab.MustRun(t, "umount", disk) })
	wantRows(b, []string{"dir/"}, "file", "ls", "photos", "--deleted", "--from-disk", disk)
	restoreFile(b, "photos/note", "--from-disk", disk, "--to", f.Share+"/from-disk")
	f.WantText("from-disk", "two\n")
	restoreFile(b, "photos/note", "--from", disk, "--to", f.Share+"/from")
	f.WantText("from", "two\n")

	f.Shell(`ln -s dir link; chown -h 7 link`)
	b.Refuses(problem.ExitConflict, "symbolic link", "restore", "photos/note", "--from-disk", disk, "--to", f.Share+"/link/")

	export := t.TempDir()
	lab.MustRun(t, "mount", "--bind", f.Share, export)
	t.Cleanup(func() { lab.MustRun(t, "umount", export) })
	a.Start()
	if out, notes, code := a.Run("file", "versions", export+"/note"); code != problem.ExitFailure || !strings.Contains(out, third) ||
		!strings.Contains(notes, "nas-b: pool tank was not searched") {
		t.Errorf("with the target offline, versions printed:\n%s%s", out, notes)
	}
}

//test:full
func TestFileRestore_ReproducesTree(t *testing.T) {
	t.Parallel()
	f := lab.NewFileLab(t, lab.PoolSize)
	f.Shell(`mkdir tree`)
	lab.Mutate(t, f.Share+"/tree", 1, 400)
	first := f.Commit(`head -c 9000001 /dev/urandom >large; truncate -s 1G sparse; echo x >>sparse; truncate -s 2G sparse`)
	original := strings.TrimSpace(f.B.Must("replica", "path", "photos@nas-a")) + "/tree"
	restoreFile(f.A, "photos/tree", "--to", f.A.Pool.Path()+"/")
	lab.WantSame(t, original, f.A.Pool.Path()+"/tree")

	f.B.Must("replica", "guard", "photos@nas-a", "off") // or the source would pin the first snapshot
	f.A.Must("status")
	f.Commit(`rm -r tree sparse`)
	awaitPruned(f)
	restoreFile(f.A, "photos/tree")
	lab.WantSame(t, original, f.Share+"/tree")
	restoreFile(f.A, "photos/tree", "--overwrite")
	lab.WantSame(t, original, f.Share+"/tree")
	restoreFile(f.A, "photos/sparse")
	f.Shell(`test $(stat -c %s sparse) = 2147483648; test $(stat -c %b sparse) -lt 100`)

	// Only the target has this snapshot, but a local one has the same version.
	restoreFile(f.A, "photos/large", "--at", first, "--to", f.Share+"/clone")
	if shared, err := btrfstest.Shared(f.Share+"/large", f.Share+"/clone"); err != nil || shared < 9000000 {
		t.Errorf("the restored file shares %d bytes, %v", shared, err)
	}

	unpacked := f.A.Share("unpacked")
	err := downloadFile(f.A, "photos/tree", first, func(archive io.Reader) error {
		unpack := exec.Command("tar", "-x", "--acls", "--xattrs", "--xattrs-include=*", "--numeric-owner", "--delay-directory-restore",
			"--warning=no-unknown-keyword", "-C", unpacked)
		unpack.Stdin, unpack.Stdout, unpack.Stderr = archive, t.Output(), t.Output()
		return unpack.Run()
	})
	if err != nil {
		t.Errorf("unpack the download: %v", err)
	}
	// rsync lists every difference in content or attributes. An archive has no sockets.
	f.Shell(`rsync -n -aHAXc --numeric-ids --no-specials --info=nonreg0 --delete -i tree/ ` + unpacked + `/tree/ >../differences`)
	if differences := lab.ReadText(t, f.A.Pool.Path()+"/differences"); differences != "" {
		t.Errorf("the download differs:\n%s", differences)
	}

	lab.MustRun(t, "btrfs", "subvolume", "delete", f.Share)
	restoreFile(f.A, "photos/tree", "--to", f.A.Pool.Path()+"/rescued")
	lab.WantSame(t, original, f.A.Pool.Path()+"/rescued")
}

//test:full
func TestFileRestore_DamageAndFullDisk(t *testing.T) {
	t.Parallel()
	f := lab.NewFileLab(t, lab.PoolSize)
	f.Commit(`mkdir dir; for n in 1 2; do (head -c 3M /dev/urandom; yes "damage in file $n" | head -c 20000) >dir/$n; done
		ln dir/1 dir/3; (cd dir; sha256sum *) >sums`)

	small := btrfstest.NewPool(t, btrfstest.PoolOptions{Size: lab.PoolSize}).Path()
	lab.MustRun(t, "bash", "-ec", `cd "$0"; echo live >1; btrfs quota enable .; btrfs qgroup limit 2M .; sync -f .`, small)
	for _, name := range []string{"photos/dir/1", "photos/dir"} {
		f.B.Refuses(problem.ExitTransfer, "not enough space",
			"restore", name, "--from-disk", f.B.Pool.Path(), "--to", small+"/", "--overwrite", "--force")
		lab.MustRun(t, "bash", "-ec", `cd "$0"; ls -A; test "$(ls -A)" = 1; test "$(cat 1)" = live`, small)
	}

	btrfstest.Corrupt(t, f.A.Pool, []byte("damage in file 1"))
	btrfstest.Corrupt(t, f.B.Pool, []byte("damage in file 2"))
	if got := restoreFile(f.A, "photos/dir", "--overwrite", "--force"); len(got.Locations) != 2 || len(got.Warnings) != 2 {
		t.Errorf("restored from %v with warnings %q, want both copies", got.Locations, got.Warnings)
	}
	f.Shell(`cd dir; sha256sum -c ../sums; test 1 -ef 3; echo live >2`)

	btrfstest.Corrupt(t, f.A.Pool, []byte("damage in file 2"))
	f.A.Refuses(problem.ExitFailure, "no copy of photos/dir", "restore", "photos/dir", "--overwrite", "--force")
	f.WantText("dir/2", "live\n")
	f.Shell(`test "$(ls -A dir | xargs)" = "1 2 3"`)
	if err := downloadFile(f.A, "photos/dir", "", discardBody); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("the download ended with %v, want it to break off", err)
	}
}

//test:full
func TestDamage_CountsWhicheverCommandFindsIt(t *testing.T) {
	t.Parallel()
	for name, find := range map[string]func(*lab.FileLab){
		"file on the holder": func(f *lab.FileLab) { f.B.Run("restore", "photos@nas-a/dir/bad", "--to", f.B.Pool.Path()+"/") },
		"test on the holder": func(f *lab.FileLab) { f.B.Run("recover", "--test") },
		"test on the source": func(f *lab.FileLab) { f.A.Run("recover", "--test") },
	} {
		t.Run(name, func(t *testing.T) {
			f := lab.NewFileLab(t, lab.PoolSize)
			f.Commit(`mkdir dir; head -c 1M /dev/urandom >dir/bad; echo good >dir/good`)
			f.CorruptReplica("dir/bad", 0)
			find(f)
			lab.WantShares("no_copy", f.A, f.B)
			f.B.Must("restore", "photos@nas-a/dir/good", "--to", f.B.Pool.Path()+"/")
			if got := lab.ReadText(t, f.B.Pool.Path()+"/good"); got != "good\n" {
				t.Errorf("the intact file has %q", got)
			}
		})
	}
}

//test:full
func TestDiff_ListsDeletedPart(t *testing.T) {
	t.Parallel()
	a := lab.NewReader(t).A
	lab.MustRun(t, "btrfs", "subvolume", "delete", a.Pool.Path()+"/photos/raw")
	lab.MustRun(t, "touch", a.Pool.Path()+"/photos/new", a.Pool.Path()+"/photos/song")
	wantRows(a, []string{"added\tnew", "deleted\traw/", "added\tsong"}, "snapshot", "diff", "photos", "latest")
}
