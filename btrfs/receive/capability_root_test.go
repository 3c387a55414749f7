//go:build root

package receive_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/test/support/btrfstest"
)

func TestReceive_MissingCapability(t *testing.T) {
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
	file := filepath.Join(s.dir(), "shared")
	must(t, os.WriteFile(file, []byte("x"), 0o755))
	must(t, os.Chown(file, 1000, 1000))
	must(t, unix.Chmod(file, 0o2775))
	snap := s.snapshot(t)
	spec, stream := s.spec(snap, btrfs.Snapshot{}), bytes.NewReader(s.send(t, formatV1, snap, btrfs.Snapshot{}))

	var err error
	without(t, unix.CAP_FSETID, func() { _, err = s.target.Receive(t.Context(), spec, stream) })
	typed, ok := errors.AsType[*receive.CapabilityError](err)
	if !ok || !slices.Equal(typed.Missing, []string{"CAP_FSETID"}) {
		t.Errorf("error %v, want one that names CAP_FSETID", err)
	}
	if replicas, err := s.target.Replicas(t.Context()); err != nil || len(replicas) != 0 {
		t.Errorf("replicas are visible: %v, %v", replicas, err)
	}
}

func TestApply_DeviceNotPermitted(t *testing.T) {
	s := newSite(t, btrfstest.PoolOptions{}, btrfstest.PoolOptions{})
	must(t, unix.Mknod(filepath.Join(s.dir(), "tty"), unix.S_IFCHR|0o600, int(unix.Mkdev(4095, 0))))
	snap := s.snapshot(t)
	stream := s.send(t, formatV1, snap, btrfs.Snapshot{})

	var err error
	without(t, unix.CAP_MKNOD, func() { _, err = apply(t, s.pool.Path(), "new", stream, 0, nil) })
	if typed, ok := errors.AsType[*receive.UnfitError](err); !ok || typed.Path != "tty" {
		t.Errorf("error %v, want one about the device tty", err)
	}
}

// without calls f on a temporary thread that lacks the capability.
func without(t *testing.T, capability uint, f func()) {
	t.Helper()
	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
		var have [2]unix.CapUserData
		err := unix.Capget(&header, &have[0])
		have[0].Effective &^= 1 << capability
		if err = errors.Join(err, unix.Capset(&header, &have[0])); err == nil {
			f()
		}
		done <- err
	}()
	must(t, <-done)
}
