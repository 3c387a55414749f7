//go:build root

package drills

import (
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"
)

// A disturbance runs a command on an appliance while something else happens.
type disturbance func(a *appliance, command func() result) result

// dataCommands move data, and are therefore worth disturbing.
var dataCommands = []string{"sync", "restore", "rollback", "recover", "failover", "handover", "failback"}

// saveDuring lets a client save files during a command. The client slows down, so that a slow command fills no disk.
func (d *drill) saveDuring(_ *appliance, command func() result) result {
	if !d.live.isRunning() {
		return command()
	}
	var client sync.WaitGroup
	defer client.Wait()
	done := make(chan struct{})
	defer close(done)
	client.Go(func() {
		for pause := 10 * time.Millisecond; ; pause += pause / 8 {
			for _, s := range d.subvolumes {
				_ = d.save(s) // a client that sees an error does not rely on the file
			}
			select {
			case <-done:
				return
			case <-time.After(pause):
			}
		}
	})
	return command()
}

// killDuring kills the daemon when a command first changes the tank, or else when the command ends.
// The owner restarts the daemon and repeats the command if it failed.
func (d *drill) killDuring(a *appliance, command func() result) result {
	r := a.killAt(a.watchTank(), command)
	a.kill()
	d.switchOn(a)
	if r.ok() {
		return r
	}
	return command()
}

// killAt kills the daemon when changes becomes readable during a command, and closes it.
func (a *appliance) killAt(changes *os.File, command func() result) result {
	var killer sync.WaitGroup
	defer killer.Wait()
	defer func() { _ = changes.Close() }() // opened for reading
	killer.Go(func() {
		if _, err := changes.Read(make([]byte, 4096)); err == nil {
			a.process.Stop(syscall.SIGKILL)
		}
	})
	return command()
}

// watchTank returns a file that becomes readable when an entry appears or disappears in the upper levels of the tank.
func (a *appliance) watchTank() *os.File {
	const events = syscall.IN_CREATE | syscall.IN_DELETE | syscall.IN_MOVE | syscall.IN_ONLYDIR
	fd, err := syscall.InotifyInit1(syscall.IN_CLOEXEC | syscall.IN_NONBLOCK)
	a.lab.must(err)
	for _, pattern := range []string{"", "*", "*/*"} {
		paths, err := filepath.Glob(a.path(pattern))
		a.lab.must(err)
		for _, path := range paths {
			_, _ = syscall.InotifyAddWatch(fd, path, events) // it refuses everything but directories
		}
	}
	return os.NewFile(uintptr(fd), "inotify")
}
