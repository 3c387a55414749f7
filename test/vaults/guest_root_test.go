//go:build root

package vaults

import (
	"bytes"
	"crypto/rand"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/backendtest"
	"btrmesh/test/support/lab"
	"btrmesh/vault/backend"
	"btrmesh/vault/rest"
)

// capture records the packets in the appliance's network namespace until stop is called.
func capture(a *lab.Appliance) (stop func() []byte) {
	a.T.Helper()
	const allProtocols = syscall.ETH_P_ALL << 8 // in network byte order
	var socket *os.File
	err := a.Within(func() error {
		fd, err := syscall.Socket(syscall.AF_PACKET, syscall.SOCK_RAW|syscall.SOCK_NONBLOCK|syscall.SOCK_CLOEXEC, allProtocols)
		if err != nil {
			return err
		}
		socket = os.NewFile(uintptr(fd), "packets")
		return syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_RCVBUFFORCE, 128<<20)
	})
	if err != nil {
		a.T.Fatal(err)
	}
	done := make(chan []byte, 1)
	go func() {
		var all []byte
		packet := make([]byte, 128<<10)
		for n, err := socket.Read(packet); err == nil; n, err = socket.Read(packet) {
			all = append(all, packet[:n]...)
		}
		done <- all
	}()
	a.T.Cleanup(func() { _ = socket.Close() })
	return func() []byte {
		_ = socket.Close()
		return <-done
	}
}

// readAll returns the names and the contents of all regular files below the directories.
func readAll(t *testing.T, dirs ...string) (all []byte) {
	t.Helper()
	for _, dir := range dirs {
		err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			if err != nil || !entry.Type().IsRegular() {
				return err
			}
			content, err := os.ReadFile(path)
			all = append(append(all, path[len(dir):]...), content...)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return all
}

//test:full
func TestOutsiders_SeeNoNamesAndNoContents(t *testing.T) {
	t.Parallel()
	n := lab.NewInternet(t)
	server := n.AddGateway()
	a, _ := n.AddHome("nas-owner", lab.RouterKind{RandomPorts: true})
	b, _ := n.AddHome("nas-holder", lab.RouterKind{RandomPorts: true})
	friend, _ := n.AddHome("nas-friend", lab.RouterKind{})
	atGateway, atHost := capture(server), capture(friend)

	lab.PairThrough(server, a, b)
	friend.UseGateway(server)
	dir, key := filepath.Join(friend.Pool.Path(), "guests", "first"), filepath.Join(a.Dir, "key")
	code := lab.InviteCode.FindString(friend.Must("vault", "host", dir, "--quota", "1G"))
	a.Must("vault", "add", "friend", code, "--at", server.Addr, "--key-file", key)
	const size = 6 << 20
	content := make([]byte, size) // random, so that compression cannot hide it
	rand.Read(content)
	if err := os.WriteFile(filepath.Join(a.Share("tax-returns"), "secret-letter"), content, 0o600); err != nil {
		t.Fatal(err)
	}
	n.WaitForPath(control.PathGateway, a, b)
	a.Must("protect", "--to", b.Name, "--to", "friend", "--yes")
	a.Must("sync")
	server.Kill(syscall.SIGTERM)
	friend.Kill(syscall.SIGTERM)

	secrets := map[string][]byte{
		"the share's name": []byte("tax-returns"), "a file's name": []byte("secret-letter"), "the owner's name": []byte(a.Name),
		"the recovery key": bytes.TrimSpace([]byte(lab.ReadText(t, key))), "the code": []byte(code[len(code)-20:]),
		"the start of the file": content[:32], "its middle": content[size/2+99:][:32],
	}
	for place, seen := range map[string][]byte{
		"the gateway": append(atGateway(), readAll(t, server.Dir)...),
		"the host":    append(atHost(), readAll(t, friend.Dir, dir)...),
	} {
		if len(seen) < 2*size {
			t.Errorf("only %d bytes were recorded at %s", len(seen), place)
		}
		for name, secret := range secrets {
			if bytes.Contains(seen, secret) {
				t.Errorf("%s has seen %s", place, name)
			}
		}
	}
	if !bytes.Contains(readAll(t, b.Pool.Path()), content[:32]) {
		t.Error("the search does not even find the file in the replica")
	}
}

// startRclone serves an empty directory in restic's REST protocol on loopback, and returns its address.
func startRclone(t *testing.T, options ...string) string {
	t.Helper()
	return startRcloneIn(t, t.TempDir(), options...)
}

func startRcloneIn(t *testing.T, dir string, options ...string) string {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close() //nolint:errcheck // the child has its own descriptor
	args := append([]string{"serve", "restic", dir, "--addr", "127.0.0.1:0", "--config", os.DevNull}, options...)
	cmd := exec.CommandContext(t.Context(), "rclone", args...)
	cmd.Stderr = log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test kills it
	var address string
	(&lab.Appliance{T: t, Name: "rclone"}).Eventually(lab.Patience, "it listens", func() bool {
		address = loopbackAddress.FindString(lab.ReadText(t, log.Name()))
		return address != ""
	})
	return address
}

var loopbackAddress = regexp.MustCompile(`127\.0\.0\.1:[1-9]\d*\b`)

//test:full
func TestREST_StockServerKeepsTheContractOfABackend(t *testing.T) {
	t.Parallel()
	address := startRclone(t)
	backendtest.Suite(t, func(t *testing.T) backend.Backend {
		t.Helper()
		location, err := rest.ParseLocation("rest:http://" + address + "/" + rand.Text())
		if err != nil {
			t.Fatal(err)
		}
		client := rest.New(rest.Config{URL: location, Dial: new(net.Dialer).DialContext})
		if err := client.Prepare(t.Context()); err != nil {
			t.Fatal(err)
		}
		return client
	})
}

//test:full
func TestREST_VaultOnAStockServerRecovers(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	a, spare := l.Nodes[0], l.Nodes[1]
	address := startRclone(t, "--user", "owner", "--pass", "rest-secret")
	location, key := "rest:http://"+address+"/vault", filepath.Join(a.Dir, "key")
	login := filepath.Join(a.Dir, "login")
	if err := os.WriteFile(login, []byte("RESTIC_REST_USERNAME=owner\nRESTIC_REST_PASSWORD=rest-secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, one := range l.Nodes {
		one.Forward(address)
		one.Start()
	}
	lab.WriteRandom(t, filepath.Join(a.Share("photos"), "video"), 20<<20)
	a.Refuses(problem.ExitConflict, "denied access", "vault", "add", "server", location, "--key-file", key)
	a.Must("vault", "add", "server", location, "--credentials", login, "--key-file", key)
	a.Must("protect", "--to", "server", "--every", "1h", "--yes")
	a.Must("sync")
	a.Must("vault", "prune", "server")
	a.Must("vault", "check", "server", "--read-data")
	lab.WantShares("safe", a)
	a.Kill(syscall.SIGKILL)
	lab.Restic(t, strings.Replace(location, "//", "//owner:rest-secret@", 1), key, nil, "check", "--read-data", "--no-lock")

	spare.Must("recover", "--from", location, "--credentials", login, "--key-file", key, "--yes")
	lab.WantSameShare(t, "photos", a, spare)
	lab.WantCheapIncrement(t, spare, "photos-server")
}
