//go:build root

package vaults

import (
	"encoding/pem"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/test/support/btrfstest"
	"btrmesh/test/support/lab"
	"btrmesh/test/support/s3test"
	"btrmesh/vault/backend"
)

//test:full
func TestVault_PrivateCA(t *testing.T) {
	t.Parallel()
	bucket := s3test.Start(t, s3test.Options{})
	for scheme, server := range map[string]string{"": bucket.Location.Host, "rest:": startRclone(t)} {
		l := lab.New(t, "nas-a", "nas-b")
		a, spare, home := l.Nodes[0], l.Nodes[1], t.TempDir()
		front := serveTLS(a, "127.0.0.1:0", server)
		serveTLS(spare, front.Listener.Addr().String(), server)
		login := bucket.Credentials + "RESTIC_REST_USERNAME=a\nRESTIC_REST_PASSWORD=b\n"
		must(t, os.WriteFile(home+"/login", []byte(login), 0o600))
		must(t, os.WriteFile(home+"/ca", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: front.Certificate().Raw}), 0o600))
		location := scheme + front.URL + "/bucket"
		access := []string{location, "--credentials", home + "/login", "--key-file", a.Dir + "/key"}
		add := slices.Concat([]string{"vault", "add", "cloud"}, access)
		startWithPhotos(t, a)
		a.Refuses(exitUnusable, "--cacert FILE", add...)
		a.Refuses(problem.ExitUsage, "PEM", append(add, "--cacert", home+"/login")...)
		a.Must(append(add, "--cacert", home+"/ca")...)
		a.Must(add...)
		a.Must("protect", "--to", "cloud", "--yes")
		a.Must("sync")
		must(t, os.WriteFile(home+"/sheet", []byte(a.Must("vault", "sheet", "cloud")), 0o600))
		a.Kill(syscall.SIGTERM)

		newSheetReader(t, a, home, location, "--credentials", "login", "--cacert", "sheet").wantPhotos()
		spare.Start()
		spare.Must(slices.Concat([]string{"recover", "--yes", "--cacert", home + "/sheet", "--from"}, access)...)
		lab.WantSameShare(t, "photos/raw", a, spare)
	}
}

var exitUnusable = problem.Errorf(problem.CodePoolAbsent, "").Exit

//test:full
func TestREST_AppendOnlyServerIsRefused(t *testing.T) {
	t.Parallel()
	a, address := lab.New(t, "nas-a").Nodes[0], startRclone(t, "--append-only")
	a.Forward(address)
	a.Start()
	a.Refuses(exitUnusable, "append-only", "vault", "add", "server", "rest:http://"+address+"/vault")
}

//test:full
func TestVault_ServerOnTheDataDiskIsNoCopy(t *testing.T) {
	t.Parallel()
	for name, serve := range map[string]func(t *testing.T, a *lab.Appliance, dir string) (access []string){
		"REST": func(t *testing.T, a *lab.Appliance, dir string) []string {
			t.Helper()
			address := startRcloneIn(t, dir)
			a.Forward(address)
			return []string{"rest:http://" + address + "/vault"}
		},
		"S3": func(t *testing.T, a *lab.Appliance, dir string) []string {
			t.Helper()
			server := s3test.StartReal(t, s3test.Options{Dir: dir})
			a.Forward(server.Location.Host)
			must(t, os.WriteFile(a.Dir+"/login", []byte(server.Credentials), 0o600))
			return []string{server.Location.String(), "--credentials", a.Dir + "/login"}
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := lab.New(t, "nas-a").Nodes[0]
			served := a.Pool.Path() + "/srv/restic"
			must(t, os.MkdirAll(served, 0o700))
			access := serve(t, a, served)
			startWithPhotos(t, a)
			a.Must(slices.Concat([]string{"vault", "add", "server"}, access, []string{"--key-file", a.Dir + "/key"})...)
			a.Run("protect", "photos", "--to", "server", "--yes")
			if stdout, stderr, exit := a.Run("sync"); exit == 0 || !strings.Contains(stderr, "pool tank") {
				t.Errorf("sync exits with %d:\n%s%s", exit, stdout, stderr)
			}
			if stdout, _, exit := a.Run("status", "--check"); exit == 0 {
				t.Errorf("the check passes:\n%s", stdout)
			}
		})
	}
}

//test:full
func TestREST_WebForm(t *testing.T) {
	t.Parallel()
	a, address := lab.New(t, "nas-a").Nodes[0], startRclone(t, "--user", "ada", "--pass", "secret")
	a.Forward(address)
	startWithPhotos(t, a)
	form := url.Values{
		"do": {"add-rest"}, "location": {"http://" + address + "/vault"}, "access-key": {"ada"}, "secret-key": {"secret"}, "copy-all": {"yes"},
	}
	wantMentions(t, a.Submit("/places", a.LogIn(), form), "RECOVERY SHEET", "rest:http://"+address, "photos to server")
}

//test:full
func TestDirectory_ReserveGrowsOnAnRcloneMount(t *testing.T) {
	t.Parallel()
	store, point := t.TempDir(), t.TempDir()
	must(t, os.Mkdir(store+"/keys", 0o700))
	cmd := exec.CommandContext(t.Context(), "rclone", "mount", store, point, "--config", os.DevNull)
	must(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait() // the end of the test kills it
		must(t, syscall.Unmount(point, syscall.MNT_DETACH))
	})
	(&lab.Appliance{T: t, Name: "rclone"}).Eventually(lab.Patience, "it is mounted", func() bool {
		_, err := os.Stat(point + "/keys")
		return err == nil
	})
	dir := backend.NewDir(point)
	must(t, dir.Prepare())
	must(t, backend.Try(t.Context(), dir))
	for _, size := range []int{1000, 1000, 300_000} {
		must(t, dir.Reserve(t.Context(), int64(size)))
		if got := len(lab.ReadText(t, store+"/btrmesh-reserve")); got != size {
			t.Errorf("the reserve has %d bytes, want %d", got, size)
		}
	}
}

//test:full
func TestProtect_SkipsTheDiskOfItsVault(t *testing.T) {
	t.Parallel()
	a := lab.New(t, "nas-a").Nodes[0]
	a.Shelf = btrfstest.NewPool(t, btrfstest.PoolOptions{Size: lab.PoolSize}).Path()
	for _, share := range []string{"/backup", "/other"} {
		lab.MustRun(t, "btrfs", "subvolume", "create", a.Shelf+share)
	}
	startWithPhotos(t, a)
	a.Must("vault", "add", "usb", a.Shelf+"/backup/vault", "--key-file", a.Dir+"/key")
	if out := a.Must("protect", "--to", "usb", "--yes"); !strings.Contains(out, "the disk that would hold its copy") {
		t.Errorf("protect does not say what it skips:\n%s", out)
	}
	a.Must("sync")
	lab.WantShares("safe safe", a)
	a.Must("recover", "--test")

	a.Must("protect", "other", "--to", "usb", "--yes")
	if _, diag, code := a.Run("sync"); code == 0 || !strings.Contains(diag, "lost together") {
		t.Errorf("a named share on that disk: exit %d, %s", code, diag)
	}
}

// serveTLS makes a server of the test available to an appliance, behind a self-signed certificate.
func serveTLS(a *lab.Appliance, address, server string) *httptest.Server {
	a.T.Helper()
	front := &httptest.Server{Config: &http.Server{Handler: httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: server})}}
	err := a.Within(func() (err error) {
		front.Listener, err = net.Listen("tcp", address)
		return err
	})
	if err != nil {
		a.T.Fatal(err)
	}
	front.StartTLS()
	a.T.Cleanup(front.Close)
	return front
}
