//go:build root

package browser

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs/image"
	"btrmesh/test/support/daemon"
	"btrmesh/test/support/testimage"
)

// appliance is a daemon with its own pool on a small btrfs file system.
type appliance struct {
	daemon.Config
	pool    string // mount point
	image   string // the file that holds the pool
	process *daemon.Process
}

// buildProgram returns the path of the program under test.
var buildProgram = sync.OnceValues(func() (string, error) { return daemon.Build(context.Background()) })

// check reports an unexpected error and lets the test continue.
func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Error(err)
	}
}

func command(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
	return string(out)
}

// usedAddresses holds the results of free, which the test may not have bound yet.
var usedAddresses sync.Map

// free returns an unused loopback address. Its port is below the kernel's ephemeral range, so it
// stays free until the appliance starts.
func free(t *testing.T) string {
	t.Helper()
	for range 100 {
		at := fmt.Sprintf("127.0.0.1:%d", 10_000+rand.IntN(20_000))
		if _, used := usedAddresses.LoadOrStore(at, true); used {
			continue
		}
		tcp, err := net.Listen("tcp", at)
		if err != nil {
			continue
		}
		udp, err := net.ListenPacket("udp", at)
		check(t, tcp.Close())
		if err == nil {
			check(t, udp.Close())
			return at
		}
	}
	t.Fatal("no port is free")
	return ""
}

// start runs an appliance until the test ends. settings are the lines of its configuration file.
func start(t *testing.T, name string, settings ...string) *appliance {
	t.Helper()
	config := strings.Join(settings, "\n")
	a := prepare(t, name, config)
	a.launchUntilCleanup(t)
	if !strings.Contains(config, "web.listen") {
		a.run(t, "web", "listen", free(t))
	}
	return a
}

// prepare creates the pool and the configuration file of an appliance.
func prepare(t *testing.T, name, config string) *appliance {
	t.Helper()
	program, err := buildProgram()
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp("/var/tmp", "btrmesh-browser-") //nolint:usetesting // a socket path must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { check(t, os.RemoveAll(dir)) })
	a := &appliance{pool: filepath.Join(dir, "tank"), image: filepath.Join(dir, "image")}
	a.Config = daemon.Config{
		Program: program,
		Name:    name,
		Dir:     dir,
		Listen:  free(t),
		Pools:   []string{"tank=" + a.pool},
		Flags:   []string{"--discover", "off"},
	}
	check(t, os.WriteFile(a.ConfigFile(), []byte(config), 0o600))
	a.createPool(t)
	return a
}

func (a *appliance) launchUntilCleanup(t *testing.T) {
	t.Helper()
	a.launch(t)
	t.Cleanup(func() {
		a.stop(t)
		if t.Failed() {
			t.Logf("log of %s:\n%s", a.Name, a.Log())
		}
	})
}

// createPool creates the appliance's image and mounts it until the test ends.
func (a *appliance) createPool(t *testing.T) {
	t.Helper()
	if err := testimage.Create(t, a.image, 1<<30, "tank"); err != nil {
		t.Fatal(err)
	}
	check(t, os.Mkdir(a.pool, 0o755))
	mounted, err := image.Mount(a.image, a.pool, "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { check(t, mounted.Close()) })
}

// launch starts the daemon, also after stop.
func (a *appliance) launch(t *testing.T) {
	t.Helper()
	process, err := daemon.Start(t.Context(), a.Config)
	if err != nil {
		t.Fatal(err)
	}
	a.process = process
}

// stop ends the daemon and checks its exit status. It may be called again.
func (a *appliance) stop(t *testing.T) {
	t.Helper()
	if state := a.process.Stop(syscall.SIGTERM); !state.Success() {
		t.Errorf("the daemon of %s ended with %s", a.Name, state)
	}
}

// paired starts nas-a and nas-b, each of which accepts replicas from the other.
func paired(t *testing.T) (a, b *appliance) {
	t.Helper()
	a = start(t, "nas-a")
	b = start(t, "nas-b")
	a.invite(t, b)
	return a, b
}

// invite pairs other with the appliance. Each accepts replicas from the other.
func (a *appliance) invite(t *testing.T, other *appliance) {
	t.Helper()
	code := regexp.MustCompile(`bm1-[A-Za-z0-9-]+`).FindString(a.run(t, "pair", "invite", "--no-wait", "--receive-into", "tank"))
	other.run(t, "pair", "join", code, "--at", a.Listen, "--receive-into", "tank")
	a.wantStored(t, "pool list", `"appliance":"`+other.Name+`"`)
}

// run executes a btrmesh command against the appliance and returns its output.
func (a *appliance) run(t *testing.T, args ...string) string {
	t.Helper()
	return strings.TrimSpace(command(t, a.Program, append(args, "--socket", a.Socket())...))
}

// succeeds reports whether a btrmesh command exits with 0.
func (a *appliance) succeeds(args ...string) bool {
	return exec.Command(a.Program, append(args, "--socket", a.Socket())...).Run() == nil
}

// wantRefusal checks that a command fails with a message that contains want.
func (a *appliance) wantRefusal(t *testing.T, want string, args ...string) {
	t.Helper()
	output, err := exec.Command(a.Program, append(args, "--socket", a.Socket())...).CombinedOutput()
	if err == nil || !strings.Contains(string(output), want) {
		t.Errorf("%q: %v, %s; want an error with %q", args, err, output, want)
	}
}

// link returns a login link.
func (a *appliance) link(t *testing.T) string {
	t.Helper()
	return strings.Fields(a.run(t, "web", "url"))[0]
}

// setPassword sets the web UI password to "correct horse".
func (a *appliance) setPassword(t *testing.T) {
	t.Helper()
	set := exec.Command(a.Program, "web", "password", "--socket", a.Socket())
	set.Stdin = strings.NewReader("correct horse\n")
	if output, err := set.CombinedOutput(); err != nil {
		t.Fatalf("%v %s", err, output)
	}
}

// share creates a share that contains one file.
func (a *appliance) share(t *testing.T, name string) {
	t.Helper()
	at := filepath.Join(a.pool, name)
	command(t, "mkdir", "-p", filepath.Dir(at))
	command(t, "btrfs", "subvolume", "create", at)
	if err := os.WriteFile(filepath.Join(at, "one.jpg"), make([]byte, 1<<20), 0o644); err != nil {
		t.Fatal(err)
	}
}

// wantStored waits until the JSON output of a command has each fragment and lacks those that start with "!".
func (a *appliance) wantStored(t *testing.T, line string, fragments ...string) {
	t.Helper()
	for end := time.Now().Add(stepTimeout); ; time.Sleep(200 * time.Millisecond) {
		got := a.run(t, append(strings.Fields(line), "--json")...)
		i := slices.IndexFunc(fragments, func(fragment string) bool {
			fragment, absent := strings.CutPrefix(fragment, "!")
			return strings.Contains(got, fragment) == absent
		})
		if i < 0 {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("%s: want %s in %s", line, fragments[i], got)
		}
	}
}

// write creates a file, given by its path in the pool.
func (a *appliance) write(t *testing.T, name, content string) {
	t.Helper()
	name = filepath.Join(a.pool, name)
	check(t, os.MkdirAll(filepath.Dir(name), 0o755))
	check(t, os.WriteFile(name, []byte(content), 0o644))
}

func (a *appliance) wantFile(t *testing.T, name, want string) {
	t.Helper()
	if got, err := os.ReadFile(filepath.Join(a.pool, name)); err != nil || string(got) != want {
		t.Fatalf("%s on %s = %.40q, %v; want %.40q", name, a.Name, got, err, want)
	}
}
