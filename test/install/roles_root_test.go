//go:build root

package install

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/test/support/lab"
)

//test:full
func TestSocket_EachGroupHasItsRole(t *testing.T) {
	const readers, admins, strangers = lab.ReadGroup, lab.AdminGroup, 61003
	a := lab.New(t, "nas-a").Nodes[0]
	client := a.StartWithGroups()
	defer func() {
		if exit := a.Process.Stop(syscall.SIGTERM); !exit.Success() {
			t.Errorf("the daemon ended with %s", exit)
		}
	}()
	exitCode := func(id uint32, args ...string) int {
		cmd := exec.Command(client, append(args, "--socket", a.Socket())...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: id, Gid: id}}
		if err := cmd.Run(); cmd.ProcessState == nil {
			t.Fatal(err)
		}
		return cmd.ProcessState.ExitCode()
	}

	share := a.Share("photos")
	lab.Fill(t, share, "file", 1<<20)
	found, err := a.Pool.Share(t.Context(), "photos")
	if err == nil {
		_, err = a.Pool.Snapshot(t.Context(), found, "task", time.Now())
	}
	if err != nil {
		t.Fatal(err)
	}
	for gid, want := range map[uint32][3]int{
		0:       {problem.ExitOK, problem.ExitOK, problem.ExitOK},
		admins:  {problem.ExitOK, problem.ExitOK, problem.ExitNotAllowed},
		readers: {problem.ExitNotAllowed, problem.ExitNotAllowed, problem.ExitNotAllowed},
	} {
		restore := func(to string) int { return exitCode(gid, "restore", "photos/file", "--overwrite", "--to", to) }
		if got := [3]int{exitCode(gid, "file", "ls", "photos"), restore(share), restore(a.Dir)}; got != want {
			t.Errorf("group %d: listing, and restoring inside and outside the pool exit with %v, want %v", gid, got, want)
		}
	}

	private := filepath.Join(a.Dir, "restic")
	lab.MustRun(t, "mkdir", "-p", filepath.Join(private, "keys"))
	lab.MustRun(t, "ln", "-s", private, filepath.Join(share, "link"))
	lab.MustRun(t, "install", "-d", "-o", fmt.Sprint(admins), filepath.Join(a.Dir, "home"))
	lab.MustRun(t, "ln", "-s", private, filepath.Join(a.Dir, "home/link"))
	for dir, want := range map[string]int{
		filepath.Join(a.Dir, "new"):                      problem.ExitNotAllowed,
		filepath.Join(a.Dir, "home/link"):                problem.ExitNotAllowed,
		filepath.Join(a.Dir, "home/link/new"):            problem.ExitNotAllowed,
		private:                                          problem.ExitNotAllowed,
		filepath.Join(share, "link"):                     problem.ExitNotAllowed,
		filepath.Join(a.Pool.Path(), "guests", "friend"): problem.ExitOK,
	} {
		if got := exitCode(admins, "vault", "host", dir, "--quota", "1G"); got != want {
			t.Errorf("hosting in %s as an administrator exits with %d, want %d", dir, got, want)
		}
	}
	if entries, err := os.ReadDir(private); err != nil || len(entries) != 1 {
		t.Errorf("root's repository has %v, %v", entries, err)
	}
	a.Must("vault", "host", private, "--quota", "1G")

	for gid, want := range map[uint32][2]int{
		admins:    {problem.ExitOK, problem.ExitOK},
		readers:   {problem.ExitOK, problem.ExitNotAllowed},
		strangers: {problem.ExitNotAllowed, problem.ExitNotAllowed},
	} {
		if got := [2]int{exitCode(gid, "status"), exitCode(gid, "service", "on")}; got != want {
			t.Errorf("group %d: reading and changing exit with %v, want %v", gid, got, want)
		}
	}
}
