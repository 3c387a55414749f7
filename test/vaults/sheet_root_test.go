//go:build root

package vaults

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
	"btrmesh/test/support/s3test"
	"btrmesh/vault/recoverykey"
)

// sheetReader runs commands as a user who has no daemon and no privileges, and types the recovery key.
type sheetReader struct {
	*lab.Appliance // supplies the network
	home           string
	key            string
	from           []string
}

// openToAll lets every user reach and read a temporary directory.
func openToAll(t *testing.T, dir string) {
	t.Helper()
	lab.MustRun(t, "chmod", "-R", "a+rX", dir)
	for dir = filepath.Dir(dir); strings.HasPrefix(dir, os.TempDir()+"/"); dir = filepath.Dir(dir) {
		lab.MustRun(t, "chmod", "a+rx", dir)
	}
}

func newSheetReader(t *testing.T, a *lab.Appliance, home string, from ...string) sheetReader {
	t.Helper()
	lab.MustRun(t, "install", "-d", "-o", "65534", home, home+"/tmp")
	lab.MustRun(t, "cp", a.Binary, home+"/btrmesh")
	openToAll(t, home)
	return sheetReader{a, home, lab.ReadText(t, filepath.Join(a.Dir, "key")), append([]string{"--from"}, from...)}
}

func (r sheetReader) want(exit int, text string, args ...string) {
	r.T.Helper()
	cmd := r.Inside("setpriv", slices.Concat([]string{"--reuid=65534", "--regid=65534", "--clear-groups", "./btrmesh"}, args, r.from)...)
	cmd.Dir = r.home
	cmd.Env = append(cmd.Environ(), "TMPDIR="+r.home+"/tmp", "BTRMESH_SOCKET="+r.home+"/none")
	cmd.Stdin = strings.NewReader(r.key)
	out, _ := cmd.CombinedOutput()
	if got := cmd.ProcessState.ExitCode(); got != exit || !strings.Contains(string(out), text) {
		r.T.Errorf("%s: exit %d, want %d with %q:\n%s", args, got, exit, text, out)
	}
	if left, err := os.ReadDir(r.home + "/tmp"); err != nil || len(left) > 0 {
		r.T.Errorf("%s has left %v: %v", args, left, err)
	}
}

func (r sheetReader) wantPhotos() {
	r.T.Helper()
	r.want(0, "Restored", "restore", "photos", "--to", ".")
	lab.MustRun(r.T, "diff", "-r", r.home+"/photos", r.Pool.Path()+"/photos")
}

func startWithPhotos(t *testing.T, a *lab.Appliance) {
	t.Helper()
	lab.WriteRandom(t, filepath.Join(a.Share("photos"), "video"), 2<<20)
	a.InPool("btrfs subvolume create photos/raw")
	a.InPool("cd photos; echo first >raw/note; ln video link; ln -s video symlink; mkdir old; echo kept >old/file; chmod -R a-w old")
	a.Start()
}

//test:full
func TestSheet_ReadsADirectory(t *testing.T) {
	t.Parallel()
	vault := lab.MountExt4(t, "128M") + "/vault"
	a := lab.New(t, "nas-a").Nodes[0]
	key := filepath.Join(a.Dir, "key")
	startWithPhotos(t, a)
	a.Must("vault", "add", "usb", vault, "--key-file", key)
	a.Must("protect", "--to", "usb", "--yes")
	a.Must("sync")
	first := lab.Items[control.Snapshot](a, "snapshot", "list", "photos/raw", "--from", vault, "--key-file", key)[0].Name
	a.InPool("echo second >photos/raw/note; chmod a-w photos photos/raw")
	a.Must("sync")
	a.Kill(syscall.SIGTERM)

	r := newSheetReader(t, a, t.TempDir(), vault)
	r.want(problem.ExitNotAllowed, "btrmesh file ls photos --from "+vault, "file", "ls", "photos")
	openToAll(t, vault)
	before := lab.DigestOf(t, vault)
	r.want(0, "photos/raw@nas-a", "replica", "list")
	r.want(0, "raw/", "file", "ls", "photos")
	r.want(0, "raw/note", "file", "find", "note", "--in", "photos")
	r.want(0, first, "file", "versions", "photos/raw/note")
	r.want(0, "note", "snapshot", "diff", "photos/raw", first)
	r.want(0, "Restored", "restore", "photos/raw/note", "--at", first, "--to", "note")
	if got := lab.ReadText(t, r.home+"/note"); got != "first\n" {
		t.Errorf("the earlier version has %q", got)
	}
	r.wantPhotos()
	newSheetReader(t, a, a.Pool.Path()+"/home", vault).wantPhotos()
	a.Must("restore", "photos", "--from", vault, "--key-file", key, "--as", a.Pool.Path()+"/copy")
	lab.WantSame(t, a.Pool.Path()+"/photos/raw", a.Pool.Path()+"/copy/raw")

	r.want(problem.ExitNotFound, "btrmesh file find typo --in photos@nas-a --from "+vault, "restore", "photos/typo", "--to", ".")
	r.want(problem.ExitNotFound, "photos@nas-a", "file", "ls", "films")
	r.want(problem.ExitUsage, "either", "file", "ls", "photos", "--from-disk", vault)
	hint := "btrmesh file ls photos --from " + vault + " --deleted"
	a.Refuses(problem.ExitUsage, "need --from", "file", "ls", "photos", "--key-file", key)
	for _, from := range [][]string{{"--from-disk", vault}, {"--from-disk=" + filepath.Dir(vault)}} {
		cmd := exec.Command(a.Binary, slices.Concat([]string{"file", "ls", "photos"}, from, []string{"--deleted"})...)
		if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), hint) {
			t.Errorf("%s does not lead to the vault: %s", from, out)
		}
	}
	if out := a.Must("file", "ls", "photos", "--from", filepath.Dir(vault), "--key-file", key); !strings.Contains(out, "raw") {
		t.Errorf("the disk with the vault lists %s", out)
	}
	stranger := r
	stranger.key = recoverykey.New().Text()
	stranger.want(problem.Errorf(problem.CodeWrongKey, "").Exit, "does not open", "file", "ls", "photos")
	lab.WantDigest(t, "reading", vault, before)

	must(t, os.WriteFile(vault+"/snapshots/"+strings.Repeat("a", 64), []byte("rot"), 0o644))
	r.want(problem.Errorf(problem.CodeRestoreIncomplete, "").Exit, "newer version", "restore", "photos/raw/note", "--to", "newest")
	if got := lab.ReadText(t, r.home+"/newest"); got != "second\n" {
		t.Errorf("the newest readable version has %q", got)
	}
}

//test:full
func TestSheet_ReadsABucketWithoutAWrite(t *testing.T) {
	t.Parallel()
	a := lab.New(t, "nas-a").Nodes[0]
	server := s3test.Start(t, s3test.Options{})
	home := t.TempDir()
	must(t, os.WriteFile(home+"/login", []byte(server.Credentials), 0o600))
	a.Forward(server.Location.Host)
	startWithPhotos(t, a)
	a.Must("vault", "add", "cloud", server.Location.String(), "--credentials", home+"/login", "--key-file", filepath.Join(a.Dir, "key"))
	a.Must("protect", "--to", "cloud", "--yes")
	a.Must("sync")
	a.Kill(syscall.SIGTERM)
	server.Inject(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			t.Errorf("%s %s", r.Method, r.URL)
		}
		next.ServeHTTP(w, r)
	})
	newSheetReader(t, a, home, server.Location.String(), "--credentials", "login").wantPhotos()
}

//test:full
func TestSheet_ReadsServersThatTheApplianceStillWrites(t *testing.T) {
	t.Parallel()
	disk := lab.MountExt4(t, "128M")
	l := lab.New(t, "nas-a", "nas-b")
	a, host := l.Nodes[0], l.Nodes[1]
	address := startRclone(t)
	a.Forward(address)
	startWithPhotos(t, a)
	host.Start()
	keepVaultAt(a, host, disk+"/guest")
	a.Must("vault", "add", "server", "rest:http://"+address+"/vault", "--key-file", filepath.Join(a.Dir, "key"))
	a.Must("protect", "--to", "server", "--yes")
	for range 2 {
		a.InPool("echo more >>photos/raw/note")
		a.Must("sync")
		for _, v := range lab.Items[control.Vault](a, "vault", "list") {
			newSheetReader(t, a, t.TempDir(), v.Location).wantPhotos()
		}
	}
	lab.WantShares("safe safe", a)
}
