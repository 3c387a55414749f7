//go:build root

package test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/mesh/control"
)

// fileLab replicates photos from a to b. The source keeps only its newest snapshot.
type fileLab struct {
	tb    testing.TB
	a, b  *appliance
	share string
	added bool
}

func newFileLab(tb testing.TB, size int64) *fileLab {
	tb.Helper()
	l := newLabOf(tb, size, "nas-a", "nas-b")
	f := &fileLab{tb: tb, a: l.nodes[0], b: l.nodes[1], share: l.nodes[0].share("photos")}
	f.a.start()
	f.b.start()
	pair(f.a, f.b)
	return f
}

// shell runs a script in the share.
func (f *fileLab) shell(script string) {
	f.tb.Helper()
	mustRun(f.tb, "bash", "-ec", `cd "$0"; `+script, f.share)
}

// commit runs a script, replicates the result and returns the name of the snapshot.
func (f *fileLab) commit(script string) string {
	f.tb.Helper()
	f.shell(script)
	if !f.added {
		f.added = true
		f.a.must("task", "add", "photos", "--to", "nas-b", "--pool", "tank", "--every", "3600",
			"--keep-source", "1", "--keep-target", "last=1000")
	}
	f.a.must("task", "run", "photos-nas-b", "--wait")
	return items[control.ReplicaSnapshot](f.b, "replica", "snapshots", "photos@nas-a")[0].Name
}

// awaitPruned waits until only the target has the older snapshots.
func (f *fileLab) awaitPruned() {
	f.tb.Helper()
	f.a.eventually(patience, "the source prunes", func() bool {
		all, err := f.a.pool.Snapshots(f.tb.Context())
		return err == nil && len(all) == 1
	})
}

func (f *fileLab) wantText(name, want string) {
	f.tb.Helper()
	if got := readText(f.tb, filepath.Join(f.share, name)); got != want {
		f.tb.Errorf("%s contains %.80q, want %.80q", name, got, want)
	}
}

// restoreFile runs file restore and returns its result.
func (a *appliance) restoreFile(args ...string) control.FileRestore {
	a.t.Helper()
	var answer struct{ Item control.FileRestore }
	if err := json.Unmarshal([]byte(a.must(append([]string{"file", "restore", "--json"}, args...)...)), &answer); err != nil {
		a.t.Fatal(err)
	}
	return answer.Item
}

// wantRows checks the beginning of each row of a list.
func (a *appliance) wantRows(want []string, args ...string) {
	a.t.Helper()
	got := slices.Collect(strings.Lines(a.must(append(args, "--no-header")...)))
	if !slices.EqualFunc(got, want, func(row, start string) bool { return strings.HasPrefix(row, start+"\t") }) {
		a.t.Errorf("%v printed %q, want %q", args, got, want)
	}
}

// downloadFile fetches a path through the socket and passes the body to read.
func (a *appliance) downloadFile(path, at string, read func(io.Reader) error) error {
	dial := func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", a.socket()) }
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

func TestFile_HistoryOnSourceTargetAndDisk(t *testing.T) {
	t.Parallel()
	f := newFileLab(t, poolSize)
	a, b := f.a, f.b
	first := f.commit(`mkdir -m 750 dir; chown 7:8 dir; echo one >note; touch -d 2020-01-01 note
		echo latin >dir/$'caf\xe9'; echo same >same; btrfs subvolume create nested`)
	f.commit(`echo two >note; touch -d 2020-01-01 note; rm -r dir; chmod u+r same`)
	third := f.commit(`echo new >new`)
	f.awaitPruned()

	a.wantRows([]string{third, first}, "file", "versions", f.share+"/note") // equal size and time
	a.wantRows([]string{third}, "file", "versions", "photos/same")
	a.wantRows([]string{"dir/", "note", "same"}, "file", "ls", "photos", "--at", first)
	a.wantRows([]string{"dir/"}, "file", "ls", "photos", "--deleted")
	a.wantRows([]string{`photos/dir/caf\xe9`}, "file", "find", "photos", "CAF*")
	changes := []string{"deleted\tdir/", "deleted\tdir/caf\\xe9", "added\tnew", "modified\tnote"}
	a.wantRows(changes, "snapshot", "diff", "photos", first, "latest")
	a.wantRows(changes, "snapshot", "diff", "photos", first)

	a.refuses(control.ExitConflict, "--overwrite", "file", "restore", "photos/note", "--at", first)
	a.refuses(control.ExitNotFound, "range from", "file", "restore", "photos/note", "--at", "3 days ago")
	a.refuses(control.ExitNotFound, "no snapshot from yesterday or earlier", "snapshot", "diff", "photos", "yesterday")
	a.must("file", "restore", "photos/note", "--at", first, "--overwrite", "--dry-run")
	f.wantText("note", "two\n")
	a.restoreFile("photos/note", "--at", first, "--overwrite")
	f.wantText("note", "one\n")
	a.restoreFile("photos/dir/caf\xe9")
	f.wantText("dir/caf\xe9", "latin\n")
	f.shell(`test "$(stat -c %a:%u:%g dir)" = 750:7:8; rm same`)
	if warnings := a.restoreFile("photos", "--at", first, "--overwrite").Warnings; !strings.Contains(strings.Join(warnings, "\n"), "nested") {
		t.Errorf("the warnings %q do not name the subvolume that never had a task", warnings)
	}
	f.wantText("same", "same\n")
	f.wantText("new", "new\n")

	a.kill(syscall.SIGTERM)
	b.wantRows([]string{third, first}, "file", "versions", "photos/note")
	b.refuses(control.ExitUsage, "--to", "file", "restore", "photos/note")
	b.restoreFile(`photos@nas-a/dir/caf\xe9`, "--to", f.share+"/from-target")
	f.wantText("from-target", "latin\n")

	b.kill(syscall.SIGTERM)
	disk := t.TempDir()
	mustRun(t, "mount", "-o", "bind,ro", b.pool.Path(), disk)
	t.Cleanup(func() { mustRun(t, "umount", disk) })
	b.wantRows([]string{"dir/"}, "file", "ls", "photos", "--deleted", "--from-disk", disk)
	b.restoreFile("photos/note", "--from-disk", disk, "--to", f.share+"/from-disk")
	f.wantText("from-disk", "two\n")

	f.shell(`ln -s dir link; chown -h 7 link`)
	b.refuses(control.ExitConflict, "symbolic link", "file", "restore", "photos/note", "--from-disk", disk, "--to", f.share+"/link/")

	export := t.TempDir()
	mustRun(t, "mount", "--bind", f.share, export)
	t.Cleanup(func() { mustRun(t, "umount", export) })
	a.start()
	if out, notes, code := a.run("file", "versions", export+"/note"); code != control.ExitFailure || !strings.Contains(out, third) ||
		!strings.Contains(notes, "nas-b: pool tank was not searched") {
		t.Errorf("with the target offline, versions printed:\n%s%s", out, notes)
	}
}

func TestFileRestore_ReproducesTree(t *testing.T) {
	t.Parallel()
	f := newFileLab(t, poolSize)
	f.shell(`mkdir tree`)
	mutate(t, f.share+"/tree", 1, 400)
	first := f.commit(`head -c 9000001 /dev/urandom >large; truncate -s 1G sparse; echo x >>sparse; truncate -s 2G sparse`)
	original := strings.TrimSpace(f.b.must("replica", "path", "photos@nas-a")) + "/tree"
	f.a.restoreFile("photos/tree", "--to", f.a.pool.Path()+"/")
	wantSame(t, original, f.a.pool.Path()+"/tree")

	f.commit(`rm -r tree sparse`)
	f.awaitPruned()
	f.a.restoreFile("photos/tree")
	wantSame(t, original, f.share+"/tree")
	f.a.restoreFile("photos/tree", "--overwrite")
	wantSame(t, original, f.share+"/tree")
	f.a.restoreFile("photos/sparse")
	f.shell(`test $(stat -c %s sparse) = 2147483648; test $(stat -c %b sparse) -lt 100`)

	// Only the target has this snapshot, but a local one has the same version.
	f.a.restoreFile("photos/large", "--at", first, "--to", f.share+"/clone")
	if shared, err := btrfstest.Shared(f.share+"/large", f.share+"/clone"); err != nil || shared < 9000000 {
		t.Errorf("the restored file shares %d bytes, %v", shared, err)
	}

	unpacked := f.a.share("unpacked")
	err := f.a.downloadFile("photos/tree", first, func(archive io.Reader) error {
		unpack := exec.Command("tar", "-x", "--acls", "--xattrs", "--xattrs-include=*", "--numeric-owner", "--delay-directory-restore",
			"--warning=no-unknown-keyword", "-C", unpacked)
		unpack.Stdin, unpack.Stdout, unpack.Stderr = archive, t.Output(), t.Output()
		return unpack.Run()
	})
	if err != nil {
		t.Errorf("unpack the download: %v", err)
	}
	// rsync lists every difference in content or attributes. An archive has no sockets.
	f.shell(`rsync -n -aHAXc --numeric-ids --no-specials --info=nonreg0 --delete -i tree/ ` + unpacked + `/tree/ >../differences`)
	if differences := readText(t, f.a.pool.Path()+"/differences"); differences != "" {
		t.Errorf("the download differs:\n%s", differences)
	}

	mustRun(t, "btrfs", "subvolume", "delete", f.share)
	f.a.restoreFile("photos/tree", "--to", f.a.pool.Path()+"/rescued")
	wantSame(t, original, f.a.pool.Path()+"/rescued")
}

func TestFileRestore_DamageAndFullDisk(t *testing.T) {
	t.Parallel()
	f := newFileLab(t, poolSize)
	f.commit(`mkdir dir; for n in 1 2; do (head -c 3M /dev/urandom; yes "damage in file $n" | head -c 20000) >dir/$n; done
		ln dir/1 dir/3; (cd dir; sha256sum *) >sums`)

	small := btrfstest.NewPool(t, btrfstest.PoolOptions{Size: poolSize}).Path()
	mustRun(t, "bash", "-ec", `cd "$0"; echo live >1; btrfs quota enable .; btrfs qgroup limit 2M .; sync -f .`, small)
	for _, name := range []string{"photos/dir/1", "photos/dir"} {
		f.b.refuses(control.ExitTransfer, "not enough space",
			"file", "restore", name, "--from-disk", f.b.pool.Path(), "--to", small+"/", "--overwrite")
		mustRun(t, "bash", "-ec", `cd "$0"; ls -A; test "$(ls -A)" = 1; test "$(cat 1)" = live`, small)
	}

	btrfstest.Corrupt(t, f.a.pool, []byte("damage in file 1"))
	btrfstest.Corrupt(t, f.b.pool, []byte("damage in file 2"))
	if got := f.a.restoreFile("photos/dir", "--overwrite"); len(got.Locations) != 2 || len(got.Warnings) != 2 {
		t.Errorf("restored from %v with warnings %q, want both copies", got.Locations, got.Warnings)
	}
	f.shell(`cd dir; sha256sum -c ../sums; test 1 -ef 3; echo live >2`)

	btrfstest.Corrupt(t, f.a.pool, []byte("damage in file 2"))
	f.a.refuses(control.ExitFailure, "no copy of photos/dir", "file", "restore", "photos/dir", "--overwrite")
	f.wantText("dir/2", "live\n")
	f.shell(`test "$(ls -A dir | xargs)" = "1 2 3"`)
	if err := f.a.downloadFile("photos/dir", "", discardBody); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("the download ended with %v, want it to break off", err)
	}
}

func TestFile_NamesReleasedTargetAsNotSearched(t *testing.T) {
	t.Parallel()
	l := newLab(t, "nas-a", "nas-b")
	f := &fileLab{tb: t, a: l.nodes[0], b: l.nodes[1], share: l.nodes[0].share("photos")}
	f.a.start()
	f.b.startRelease(release07e4518)
	pair(f.a, f.b)
	f.commit(`echo one >note`)
	f.a.refuses(control.ExitUnreachable, "nas-b: pool tank was not searched: its version", "file", "versions", "photos/other")
	wantIncrement(t, f.a, f.b, "photos-nas-b", f.share)
}
