//go:build root

package test

import (
	"crypto/rand"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"btrmesh/btrfs/btrfstest"
	"btrmesh/internal/vault/s3/s3test"
	"btrmesh/mesh/control"
)

var recoveryKey = regexp.MustCompile(`\b[0-9A-Z]{4}(-[0-9A-Z]{4}){7}\b`)

// usb returns the directory that stands for a mounted disk.
func (r *reader) usb() string { return r.a.dir }

func (r *reader) keyFile() string {
	r.t.Helper()
	path := filepath.Join(r.a.dir, "recovery.key")
	if err := os.WriteFile(path, []byte(r.key+"\n"), 0o600); err != nil {
		r.t.Fatal(err)
	}
	return path
}

func (r *reader) confirmVault(a *appliance, name string) {
	r.t.Helper()
	a.must("vault", "confirm", name, "--key-file", r.keyFile())
}

// restic runs stock restic on a vault. env has the credentials of a bucket.
func restic(t *testing.T, location, keyFile string, env []string, args ...string) {
	t.Helper()
	cmd := exec.Command("restic", append([]string{"--no-cache", "--repo", location, "--password-file", keyFile}, args...)...)
	cmd.Env = append(os.Environ(), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("restic %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

// wantSameShare compares a subvolume on two appliances.
func wantSameShare(t *testing.T, share string, a, b *appliance) {
	t.Helper()
	digest := func(on *appliance) btrfstest.Tree {
		tree, err := btrfstest.DigestSparse(filepath.Join(on.pool.Path(), share))
		if err != nil {
			t.Fatal(err)
		}
		return tree
	}
	if diff := btrfstest.Diff(digest(a), digest(b)); diff != "" {
		t.Errorf("%s differs between %s and %s:\n%s", share, a.name, b.name, diff)
	}
}

// wantCheapIncrement checks that the first run after a recovery neither reads nor uploads the share again.
func wantCheapIncrement(t *testing.T, a *appliance, task string) {
	t.Helper()
	const most = 256 << 10
	if err := os.WriteFile(filepath.Join(a.pool.Path(), "photos", "new.txt"), []byte("new"), 0o600); err != nil {
		t.Fatal(err)
	}
	a.must("task", "run", task, "--wait")
	for _, run := range items[control.Run](a, "task", "history", task) {
		if run.Kind == "full" || run.StreamBytes > most || run.DataBytes > most {
			t.Errorf("a run after the recovery is %s, read %d bytes and uploaded %d", run.Kind, run.StreamBytes, run.DataBytes)
		}
	}
}

func writeRandom(t *testing.T, path string, size int) {
	t.Helper()
	content := make([]byte, size)
	_, _ = rand.Read(content) // never fails
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
}

// within calls open in the appliance's network namespace. The sockets that it opens stay there.
func (a *appliance) within(open func() error) error {
	var thread errgroup.Group
	thread.Go(func() error {
		runtime.LockOSThread() // the thread ends with the goroutine, so nothing else runs in the namespace
		ns, err := os.Open(filepath.Join("/run/netns", a.ns))
		if err != nil {
			return err
		}
		defer ns.Close() //nolint:errcheck // opened for reading
		if err := unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET); err != nil {
			return err
		}
		return open()
	})
	return thread.Wait()
}

// forward makes a loopback address of the test reachable under the same address on the appliance.
func (a *appliance) forward(address string) {
	a.t.Helper()
	var listener net.Listener
	err := a.within(func() (err error) {
		listener, err = new(net.ListenConfig).Listen(a.t.Context(), "tcp", address)
		return err
	})
	if err != nil {
		a.t.Fatal(err)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{ReadHeaderTimeout: patience}}
	server.Config.Handler = httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	server.Start()
	a.t.Cleanup(server.Close)
}

func TestManual_Vaults(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	writeRandom(t, filepath.Join(r.a.pool.Path(), "photos", "video"), 3<<20)
	if err := os.Chmod(filepath.Join(r.a.pool.Path(), "photos/raw"), 0o770); err != nil { //nolint:gosec // a group's directory
		t.Fatal(err)
	}
	usb := mountExt4(t, "256M")
	r.substitute("/mnt/usb", usb)
	r.follow("vaults.md", "Add a vault on a disk")
	r.write(r.a, "second")
	r.a.must("sync")
	r.a.must("replica", "verify", "photos@nas-a", "--deep")
	r.a.must("vault", "check", "usb", "--read-data")
	r.a.must("vault", "prune", "usb")
	wantShares("safe safe", r.a, r.b)
	r.a.kill(syscall.SIGKILL)
	r.b.kill(syscall.SIGKILL)

	vault, restored := filepath.Join(usb, "vault"), t.TempDir()
	restic(t, vault, r.keyFile(), nil, "check", "--read-data")
	restic(t, vault, r.keyFile(), nil, "restore", "latest", "--path", "/photos/raw", "--target", restored)
	restic(t, vault, r.keyFile(), nil, "restore", "latest", "--path", "/photos", "--exclude", "/photos/raw", "--target", restored)
	if info, err := os.Stat(filepath.Join(restored, "photos/raw")); err != nil || info.Mode().Perm() != 0o770 {
		t.Errorf("restic restored the nested subvolume as %v, %v; want the mode 770", info, err)
	}
	for _, file := range []string{"photos/beach.jpg", "photos/raw/beach.jpg"} {
		if got := readText(t, filepath.Join(restored, file)); got != photo("second") {
			t.Errorf("restic restored %s as %.20q, want its second content", file, got)
		}
	}

	r.follow(lostNASGuide, "Only a vault is left")
	r.wantTree(r.c, "photos", "second")
	wantSameShare(t, "photos/raw", r.a, r.c)
	wantCheapIncrement(t, r.c, "photos-usb")
	restic(t, vault, r.keyFile(), nil, "check", "--read-data")
}

func TestVault_BucketSurvivesKillsOfARunAndARecovery(t *testing.T) {
	t.Parallel()
	l := newLab(t, "nas-a", "nas-b")
	a, spare := l.nodes[0], l.nodes[1]
	server := s3test.StartReal(t, s3test.Options{Versioning: true, Restricted: true})
	location, credentials, key := server.Location.String(), filepath.Join(a.dir, "s3.env"), filepath.Join(a.dir, "key")
	if err := os.WriteFile(credentials, []byte(server.Credentials), 0o600); err != nil {
		t.Fatal(err)
	}
	a.forward(server.Location.Host)
	spare.forward(server.Location.Host)
	a.start()
	a.share("photos")
	writeRandom(t, filepath.Join(a.pool.Path(), "photos", "video"), 24<<20)
	if sheet := a.must("vault", "add", "cloud", location, "--credentials", credentials, "--key-file", key); recoveryKey.MatchString(sheet) {
		t.Errorf("the output for a script contains the key:\n%s", sheet)
	}
	a.must("protect", "--to", "cloud", "--every", "1h", "--yes")
	a.kill(syscall.SIGKILL)
	a.start()
	a.must("sync")
	wantShares("safe", a)
	a.kill(syscall.SIGKILL)
	restic(t, location, key, server.Env(), "check", "--read-data", "--no-lock")

	spare.start()
	spare.must("vault", "add", "cloud", location, "--credentials", credentials, "--key-file", key, "--take-over")
	spare.kill(syscall.SIGKILL)
	spare.start()
	spare.must("recover", "--from", location, "--credentials", credentials, "--key-file", key, "--yes")
	wantSameShare(t, "photos", a, spare)
	wantCheapIncrement(t, spare, "photos-cloud")
}
