//go:build root

package test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestSocket_EachGroupHasItsRole(t *testing.T) {
	const readers, admins, strangers = 61001, 61002, 61003
	a := newLab(t, "nas-a").nodes[0]
	groups, client := filepath.Join(a.dir, "group"), filepath.Join(a.dir, "btrmesh")
	if err := os.WriteFile(groups, fmt.Appendf(nil, "btrmesh:x:%d:\nbtrmesh-admin:x:%d:\n", readers, admins), 0o644); err != nil {
		t.Fatal(err)
	}
	mustRun(t, "cp", program, client)
	mustRun(t, "chmod", "755", filepath.Dir(a.dir), a.dir, client)

	// Only the daemon sees these groups, in a mount namespace of its own.
	args := []string{
		"--mount", "--propagation", "private",
		"sh", "-c", `mount --bind "$0" /etc/group && exec "$@"`, groups, program,
	}
	daemon := a.inside("unshare", append(args, a.daemon()...)...)
	daemon.Stderr = a.log
	if err := daemon.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := errors.Join(daemon.Process.Signal(syscall.SIGTERM), daemon.Wait()); err != nil {
			t.Error(err)
		}
	}()
	exitCode := func(id uint32, args ...string) int {
		cmd := exec.Command(client, append(args, "--socket", a.socket())...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: id, Gid: id}}
		if err := cmd.Run(); cmd.ProcessState == nil {
			t.Fatal(err)
		}
		return cmd.ProcessState.ExitCode()
	}
	a.eventually(patience, "daemon answers", func() bool { return exitCode(0, "status") == 0 })

	share := a.share("photos")
	fill(t, share, "file", 1<<20)
	found, err := a.pool.Share(t.Context(), "photos")
	if err == nil {
		_, err = a.pool.Snapshot(t.Context(), found, "task", time.Now())
	}
	if err != nil {
		t.Fatal(err)
	}
	for gid, want := range map[uint32][3]int{
		0:       {control.ExitOK, control.ExitOK, control.ExitOK},
		admins:  {control.ExitOK, control.ExitOK, control.ExitNotAllowed},
		readers: {control.ExitNotAllowed, control.ExitNotAllowed, control.ExitNotAllowed},
	} {
		restore := func(to string) int { return exitCode(gid, "file", "restore", "photos/file", "--overwrite", "--to", to) }
		if got := [3]int{exitCode(gid, "file", "ls", "photos"), restore(share), restore(a.dir)}; got != want {
			t.Errorf("group %d: listing, and restoring inside and outside the pool exit with %v, want %v", gid, got, want)
		}
	}

	private := filepath.Join(a.dir, "restic")
	mustRun(t, "mkdir", "-p", filepath.Join(private, "keys"))
	mustRun(t, "ln", "-s", private, filepath.Join(share, "link"))
	for dir, want := range map[string]int{
		private:                      control.ExitNotAllowed,
		filepath.Join(share, "link"): control.ExitNotAllowed,
		filepath.Join(a.pool.Path(), "guests", "friend"): control.ExitOK,
	} {
		if got := exitCode(admins, "vault", "host", dir, "--quota", "1G"); got != want {
			t.Errorf("hosting in %s as an administrator exits with %d, want %d", dir, got, want)
		}
	}
	if entries, err := os.ReadDir(private); err != nil || len(entries) != 1 {
		t.Errorf("root's repository has %v, %v", entries, err)
	}
	a.must("vault", "host", private, "--quota", "1G")

	for gid, want := range map[uint32][2]int{
		admins:    {control.ExitOK, control.ExitOK},
		readers:   {control.ExitOK, control.ExitNotAllowed},
		strangers: {control.ExitNotAllowed, control.ExitNotAllowed},
	} {
		if got := [2]int{exitCode(gid, "status"), exitCode(gid, "service", "on")}; got != want {
			t.Errorf("group %d: reading and changing exit with %v, want %v", gid, got, want)
		}
	}
}
