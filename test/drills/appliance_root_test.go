//go:build root

package drills

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"btrmesh/test/support/daemon"
	"btrmesh/test/support/distro"
)

// An appliance is a daemon with the pool tank and one USB port.
type appliance struct {
	lab     *lab
	name    string
	address string
	tank    *disk
	system  *distro.System // nil unless it runs Rockstor
	config  daemon.Config
	process *daemon.Process // nil while it is off
	hanging bool
	browser *http.Client // nil until the owner has logged in to the web UI of process
}

// newAppliance starts an appliance with an empty tank. usbPools names the pool that it expects in its USB port, if any.
func (l *lab) newAppliance(name string, usbPools ...string) *appliance {
	a := l.prepareAppliance(l.newDisk("tank"), name, usbPools...)
	if l.onRockstor {
		a.system = distro.Install(l.t, distro.Rockstor, a.config)
		l.t.Cleanup(a.kill) // before its system is unmounted
		a.config = a.system.Run(a.config)
		a.config.Pools = append(a.config.Pools, distro.Rockstor.Label+"=/")
	}
	a.start()
	return a
}

// prepareAppliance returns an appliance that is off.
func (l *lab) prepareAppliance(tank *disk, name string, usbPools ...string) *appliance {
	a := &appliance{lab: l, name: name, address: fmt.Sprintf("%s.%d", l.subnet, len(l.appliances)+1), tank: tank}
	a.config = daemon.Config{
		Program: l.program,
		Name:    name,
		Dir:     l.newDir(name + "."),
		Listen:  a.address + ":7945",
		Flags:   []string{"--discover", "off"},
	}
	a.tank.plug(a.path(""))
	a.config.Pools = []string{"tank=" + a.tank.dir}
	for _, pool := range usbPools {
		a.config.Pools = append(a.config.Pools, pool+"="+a.usbPort())
	}
	l.must(os.WriteFile(a.config.ConfigFile(), fmt.Appendf(nil, "[web]\nlisten = \"%s:%s\"\n", a.address, webPort), 0o640))
	l.appliances = append(l.appliances, a)
	return a
}

// path returns the path of a share or file in the tank, or else on the system disk.
func (a *appliance) path(name string) string {
	if strings.HasPrefix(name, "@/") {
		return a.system.Top(name)
	}
	return filepath.Join(a.config.Dir, "tank", name)
}

func (a *appliance) usbPort() string { return filepath.Join(a.config.Dir, "usb") }

func (a *appliance) isRunning() bool { return a.process != nil && !a.hanging }

// start makes the appliance answer, whether it is off or hangs.
func (a *appliance) start() {
	a.lab.note("%s is on", a.name)
	if a.process != nil {
		a.lab.must(a.process.Signal(syscall.SIGCONT))
		a.hanging = false
		return
	}
	if a.system != nil && a.tank.manager == nil { // the machine was off, not only the daemon
		a.tank.giveTo(a.system)
		a.lab.must(a.system.Restart())
	}
	process, err := daemon.Start(a.lab.t.Context(), a.config)
	a.lab.must(err)
	a.process = process
	a.browser = nil
}

func (a *appliance) hang() {
	a.lab.note("%s hangs", a.name)
	a.lab.must(a.process.Signal(syscall.SIGSTOP))
	a.hanging = true
}

func (a *appliance) shutDown() { a.stop(syscall.SIGTERM) }

func (a *appliance) kill() { a.stop(syscall.SIGKILL) }

func (a *appliance) stop(sig syscall.Signal) {
	if a.process == nil {
		return
	}
	a.process.Stop(sig)
	a.lab.note("%s is off (%s)", a.name, sig)
	a.process = nil
	a.hanging = false
}

// destroy loses the appliance and its tank. A USB disk survives.
func (a *appliance) destroy() {
	a.kill()
	a.tank.destroy()
}

// createSubvolume leaves a share to Rockstor, if the appliance runs it.
func (a *appliance) createSubvolume(name string) {
	if a.system == nil || strings.Contains(name, "/") {
		a.lab.system("btrfs", "subvolume", "create", a.path(name))
		return
	}
	a.lab.must(a.system.Refresh())
	a.lab.must(a.system.CreateShare(a.tank.label, name))
}

// deleteSubvolume uses the shell, so the snapshots stay.
func (a *appliance) deleteSubvolume(name string) {
	a.unmountShare(name)
	a.lab.system("btrfs", "subvolume", "delete", a.path(name))
}

// unmountShare removes Rockstor's mount of a share, if there is one.
func (a *appliance) unmountShare(name string) {
	if a.system != nil {
		a.system.UnmountShare(name)
	}
}

// paste runs a shell command that btrmesh has printed.
func (a *appliance) paste(line string) {
	a.lab.note("%s$ %s", a.name, line)
	if a.system == nil {
		a.lab.system("sh", "-c", strings.ReplaceAll(line, "sudo ", ""))
		return
	}
	if out, err := a.system.Shell(line); err != nil {
		a.lab.t.Fatalf("%s: %v\n%s", line, err, out)
	}
}

// A result is the outcome of a btrmesh command.
type result struct {
	appliance      *appliance
	args           []string
	stdout, stderr string
	exit           int
}

func (r result) ok() bool { return r.exit == 0 }

func (r result) output() string { return r.stdout + r.stderr }

func (r result) String() string {
	return fmt.Sprintf("%s$ btrmesh %s (exit %d)\n%s", r.appliance.name, strings.Join(r.args, " "), r.exit, strings.TrimSpace(r.output()))
}

// execute runs a command. It confirms every question, and types the recovery key if asked.
func (a *appliance) execute(args ...string) result {
	ctx, cancel := context.WithTimeout(a.lab.t.Context(), hangTimeout)
	defer cancel()
	global := []string{"--socket", a.config.Socket(), "--timeout", hangTimeout.String(), "--yes"}
	cmd := exec.CommandContext(ctx, a.lab.program, slices.Concat(global, args)...)
	if key, err := os.ReadFile(a.lab.keyFile()); err == nil {
		cmd.Stdin = strings.NewReader(string(key))
	}
	var stdout, stderr strings.Builder
	cmd.Dir = a.config.Dir
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	err := cmd.Run()
	if _, exited := errors.AsType[*exec.ExitError](err); !exited {
		a.lab.must(err)
	}
	r := result{appliance: a, args: args, stdout: stdout.String(), stderr: stderr.String(), exit: cmd.ProcessState.ExitCode()}
	if ctx.Err() != nil {
		a.lab.t.Fatalf("a command hangs: %s", r)
	}
	return r
}

// run runs a command and adds it to the transcript.
func (a *appliance) run(args ...string) result {
	r := a.execute(args...)
	a.lab.note("%s", r)
	return r
}

// mustRun runs a command without which the drill cannot continue.
func (a *appliance) mustRun(args ...string) result {
	a.lab.t.Helper()
	r := a.run(args...)
	if !r.ok() {
		a.lab.t.Fatal(r)
	}
	return r
}
