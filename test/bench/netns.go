package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

// netns is a private network namespace, so its ports are free and its counters show only the
// benchmark's traffic.
type netns struct{ name string }

// newNetns creates a namespace and brings up its loopback device.
func newNetns(ctx context.Context, suffix string) (*netns, error) {
	s := &netns{fmt.Sprintf("btrmesh-bench-%d%s", os.Getpid(), suffix)}
	if err := runTool(ctx, "ip", "netns", "add", s.name); err != nil {
		return nil, err
	}
	if err := runTool(ctx, "ip", "-n", s.name, "link", "set", "lo", "up"); err != nil {
		return nil, fmt.Errorf("%w; %w", err, s.close(ctx))
	}
	return s, nil
}

// close removes the namespace, even if ctx is canceled.
func (s *netns) close(ctx context.Context) error {
	return runTool(context.WithoutCancel(ctx), "ip", "netns", "del", s.name)
}

// wrapper returns the prefix that runs a command in the namespace. nsenter execs the program, so the
// command's process ID is the program's.
func (s *netns) wrapper() []string { return []string{"nsenter", "--net=/run/netns/" + s.name} }

// command returns a command that runs in the namespace.
func (s *netns) command(ctx context.Context, name string, args ...string) *exec.Cmd {
	line := slices.Concat(s.wrapper(), []string{name}, args)
	return exec.CommandContext(ctx, line[0], line[1:]...)
}

// sent returns the number of bytes that a device has sent. For loopback, this covers both
// directions.
func (s *netns) sent(ctx context.Context, device string) (int64, error) {
	text, err := s.command(ctx, "cat", "/proc/net/dev").Output()
	if err != nil {
		return 0, fmt.Errorf("read the counters of %s: %w", s.name, err)
	}
	return parseSent(string(text), device)
}

// parseSent finds the bytes sent in /proc/net/dev (proc_net_dev(5)).
func parseSent(text, device string) (int64, error) {
	for line := range strings.Lines(text) {
		name, counters, _ := strings.Cut(line, ":")
		if fields := strings.Fields(counters); strings.TrimSpace(name) == device && len(fields) > 8 {
			return strconv.ParseInt(fields[8], 10, 64)
		}
	}
	return 0, fmt.Errorf("no counters for device %s", device)
}

// runTool runs a program and includes its output in any error.
func runTool(ctx context.Context, name string, args ...string) error {
	if out, err := exec.CommandContext(ctx, name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, out)
	}
	return nil
}

// within calls open in a namespace. The socket that it opens stays there.
func within[Socket any](s *netns, open func() (Socket, error)) (Socket, error) {
	var socket Socket
	var thread errgroup.Group
	thread.Go(func() error {
		runtime.LockOSThread() // the thread ends with the goroutine, so nothing else runs in the namespace
		ns, err := os.Open("/run/netns/" + s.name)
		if err != nil {
			return err
		}
		defer ns.Close() //nolint:errcheck // opened for reading
		if err := unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET); err != nil {
			return err
		}
		socket, err = open()
		return err
	})
	err := thread.Wait()
	return socket, err
}
