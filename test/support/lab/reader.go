package lab

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/manual"
	"btrmesh/test/support/ptytest"
)

// usb returns the directory that stands for a mounted disk.
func (r *Reader) usb() string { return r.A.Dir }

func (r *Reader) KeyFile() string {
	r.T.Helper()
	path := filepath.Join(r.A.Dir, "recovery.key")
	if err := os.WriteFile(path, []byte(r.Key+"\n"), 0o600); err != nil {
		r.T.Fatal(err)
	}
	return path
}

func (r *Reader) confirmVault(a *Appliance, name string) {
	r.T.Helper()
	a.Must("vault", "confirm", name, "--key-file", r.KeyFile())
}

// Photo returns a file of a photo's size that begins with a line naming its content.
func Photo(content string) string {
	pixels := make([]byte, 1800<<10)
	_, _ = rand.NewChaCha8(sha256.Sum256([]byte(content))).Read(pixels) // never fails
	return content + "\n" + string(pixels)
}

// Write gives the photo in the share and those in its nested subvolumes a new content.
func (r *Reader) Write(a *Appliance, content string) {
	r.T.Helper()
	for _, dir := range append([]string{"."}, r.Parts...) {
		if err := os.WriteFile(filepath.Join(a.Pool.Path(), "photos", dir, "beach.jpg"), []byte(Photo(content)), 0o600); err != nil {
			r.T.Fatal(err)
		}
	}
}

// Reader follows the manual on real appliances, and checks the output that it shows.
type Reader struct {
	*Lab
	A, B, C *Appliance
	Parts   []string  // the subvolumes inside photos, outermost first
	Key     string    // the recovery key that was printed last
	invite  string    // the code that was printed last
	values  []example // the latest first
	env     []string  // added to that of each command
}

// example pairs a value in the manual with the one that stands for it in the test.
type example struct{ shown, actual string }

// NewReader runs the quick start on three appliances, with the subvolume raw nested in photos.
// deeper names further subvolumes inside photos/raw.
func NewReader(t *testing.T, deeper ...string) *Reader {
	t.Helper()
	r := ReaderOf(New(t, "nas-a", "nas-b", "nas-c"))
	r.Follow("../README.md", "Quick start")
	if len(deeper) == 0 {
		return r
	}
	for _, part := range deeper {
		MustRun(t, "btrfs", "subvolume", "create", filepath.Join(r.A.Pool.Path(), "photos", part))
		r.Parts = append(r.Parts, part)
		if err := os.WriteFile(filepath.Join(r.A.Pool.Path(), "photos", part, "beach.jpg"), []byte(Photo("first")), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r.Reconcile()
	r.A.Must("sync")
	return r
}

// ReaderOf starts the appliances of a lab, of which there are at least two, and creates photos on the first.
func ReaderOf(l *Lab, deeper ...string) *Reader {
	l.T.Helper()
	r := &Reader{Lab: l, A: l.Nodes[0], B: l.Nodes[1], Parts: append([]string{"raw"}, deeper...)}
	if len(l.Nodes) > 2 {
		r.C = l.Nodes[2]
	}
	for i, a := range l.Nodes {
		a.Start()
		r.Substitute(fmt.Sprintf("192.168.1.%d", 10+i), a.Addr)
	}
	r.Substitute("/mnt/usb", r.usb())
	r.A.Share("photos")
	for _, part := range r.Parts {
		MustRun(l.T, "btrfs", "subvolume", "create", filepath.Join(r.A.Pool.Path(), "photos", part))
	}
	r.Write(r.A, "first")
	return r
}

// Substitute replaces a value of the manual in the commands that follow, and puts it back in their output.
// It takes precedence over earlier substitutions.
func (r *Reader) Substitute(shown, actual string) {
	r.values = slices.Insert(r.values, 0, example{shown, actual})
}

// Follow runs the console blocks between a heading and the next. It substitutes only what a user would: addresses,
// paths, the invite code, and the answer to a prompt. "go test -v" prints the real output.
func (r *Reader) Follow(page, heading string) {
	r.T.Helper()
	steps := manual.Steps(ReadText(r.T, filepath.Join("../../docs", page)))
	steps = slices.DeleteFunc(steps, func(s manual.Step) bool { return s.Heading != heading })
	if len(steps) == 0 {
		r.T.Fatalf("%s has no commands under %q", page, heading)
	}
	for _, step := range steps {
		a := r.Host(step.Host)
		printed, err := r.take(a, step)
		r.T.Logf("%s, %s:\n%s$ %s\n%s", page, heading, step.Host, step.Command, printed)
		if err != nil {
			r.T.Fatalf("%s: %s: %v", page, step.Command, err)
		}
		if passage := manual.Missing(step.Output, printed); passage != "" {
			r.T.Errorf("%s: %s did not print %q", page, step.Command, passage)
		}
		r.invite = cmp.Or(InviteCode.FindString(printed), r.invite)
		if match := shownPassphrase.FindStringSubmatch(printed); match != nil { // the owner types it when asked
			r.keepPassphrase(match[1])
		}
		if key := RecoveryKey.FindString(printed); key != "" { // the owner types it back
			r.Key = key
			r.confirmVault(a, sheetTitle.FindStringSubmatch(printed)[1])
		}
		r.Reconcile()
	}
}

var shownPassphrase = regexp.MustCompile(`The owner's passphrase:\s+([a-z -]+)`)

func (r *Reader) keepPassphrase(passphrase string) {
	r.T.Helper()
	path := filepath.Join(r.A.Dir, "passphrase")
	if err := os.WriteFile(path, []byte(passphrase), 0o600); err != nil {
		r.T.Fatal(err)
	}
	r.env = []string{"BTRMESH_PASSPHRASE_FILE=" + path}
}

var sheetTitle = regexp.MustCompile(`RECOVERY SHEET for vault (\S+)`)

// looksOnly matches the commands that change nothing, and whose output depends on background work.
var looksOnly = regexp.MustCompile(`^(sudo )?btrmesh (status|ping|space|doctor|\w+ (list|status|history|show))\b[^|;&>]*$`)

// take runs a step. If the step only looks at a state, it is repeated until the state has settled to the one shown.
func (r *Reader) take(a *Appliance, step manual.Step) (string, error) {
	r.T.Helper()
	deadline := time.Now().Add(Patience)
	for {
		printed, err := r.enter(a, step.Command)
		isAsShown := err == nil && manual.Missing(step.Output, printed) == ""
		if isAsShown || !looksOnly.MatchString(step.Command) || time.Now().After(deadline) {
			return printed, err
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// Host returns the appliance that a prompt names.
func (r *Reader) Host(name string) *Appliance {
	r.T.Helper()
	i := slices.IndexFunc(r.Nodes, func(a *Appliance) bool { return a.Name == name })
	if i < 0 {
		r.T.Fatalf("the lab has no appliance %s", name)
	}
	return r.Nodes[i]
}

// enter runs a command line of the manual on a terminal. It returns the screen, with the manual's values.
func (r *Reader) enter(a *Appliance, line string) (string, error) {
	r.T.Helper()
	const (
		prelude = `sudo() { "$@"; }; btrmesh() { timeout --foreground 180 "$0" --yes "$@"; }; `
		width   = 500 // the paths of a test are long, and must not be cut off
	)
	var toActual, toShown []string
	for _, node := range r.Nodes {
		toShown = append(toShown, node.Pool.Path(), "/tank")
	}
	for _, v := range r.values {
		toActual = append(toActual, v.shown, v.actual)
		toShown = append(toShown, v.actual, v.shown)
	}
	toActual = append(toActual, "/tank", a.Pool.Path(), "CODE", r.invite)

	terminal, err := ptytest.Open(width)
	if err != nil {
		r.T.Fatal(err)
	}
	cmd := exec.Command("bash", "-c", prelude+strings.NewReplacer(toActual...).Replace(line), Program(r.T))
	cmd.Env = append(os.Environ(), "BTRMESH_SOCKET="+a.Socket(), "TERM=xterm", "LC_ALL=C.UTF-8", "COLUMNS=")
	cmd.Env = append(cmd.Env, r.env...)
	cmd.Dir = a.Dir
	cmd.Stdin = strings.NewReader(r.Key + "\n")
	cmd.Stdout, cmd.Stderr = terminal.TTY, terminal.TTY
	result := cmd.Run()
	written, err := terminal.Finish()
	if err != nil {
		r.T.Fatal(err)
	}
	return strings.NewReplacer(toShown...).Replace(manual.Screen(written)), result
}

// Reconcile lets every enabled policy check its shares, as it would while a person reads the next command.
// Enabling such a policy changes nothing else.
func (r *Reader) Reconcile() {
	r.T.Helper()
	for _, a := range r.Nodes {
		if a.Process == nil {
			continue
		}
		for _, p := range Items[control.Policy](a, "policy", "list") {
			if p.Enabled {
				a.Must("policy", "enable", p.Name)
			}
		}
	}
}
