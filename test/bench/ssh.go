package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"
)

// cipher is OpenSSH's fastest cipher, which makes a tougher baseline than the default.
const cipher = "aes128-gcm@openssh.com"

// sshPatience limits the wait for a first login.
const sshPatience = 20 * time.Second

// privsepDir is the privilege separation directory that sshd requires.
const privsepDir = "/run/sshd"

// sshServer is a private sshd with its own keys and configuration, run in a network namespace.
type sshServer struct {
	endpoint
	dir    string
	cmd    *exec.Cmd
	made   bool // prepare created privsepDir
	output bytes.Buffer
}

// findTools checks that the required programs are present. It installs nothing.
func findTools(ssh bool) error {
	tools := map[string]string{"ip": "iproute2", "nsenter": "util-linux"}
	if ssh {
		maps.Copy(tools, map[string]string{
			"ssh": "openssh-client", "sshd": "openssh-server",
			"ssh-keygen": "openssh-client", "zstd": "zstd",
		})
	}
	var missing []error
	for name, pkg := range tools {
		if _, err := findTool(name); err != nil {
			missing = append(missing, fmt.Errorf("%s not found: install package %s or pass -ssh=false", name, pkg))
		}
	}
	return errors.Join(missing...)
}

// findTool searches PATH and /usr/sbin. It returns the full path, which sshd requires.
func findTool(name string) (string, error) {
	if path, err := exec.LookPath(name); err == nil {
		return path, nil
	}
	return exec.LookPath(filepath.Join("/usr/sbin", name))
}

// startSSH starts sshd at an endpoint. The caller must stop it even if there is an error.
func (g *workspace) startSSH(ctx context.Context, at endpoint) (*sshServer, error) {
	s := &sshServer{endpoint: at, dir: filepath.Join(g.dir, "ssh")}
	if err := s.prepare(ctx); err != nil {
		return s, err
	}
	sshd, err := findTool("sshd")
	if err != nil {
		return s, err
	}
	cmd := s.netns.command(ctx, sshd, "-D", "-e", "-f", s.file("config"))
	cmd.Stderr = &s.output
	if err := cmd.Start(); err != nil {
		return s, err
	}
	s.cmd = cmd
	err = waitFor(ctx, sshPatience, "sshd answers", func() (bool, error) {
		return s.command(ctx, s.netns, "true").Run() == nil, nil
	})
	return s, err
}

func (s *sshServer) file(name string) string { return filepath.Join(s.dir, name) }

// prepare writes keys and configuration.
func (s *sshServer) prepare(ctx context.Context) error {
	if err := os.Mkdir(s.dir, 0o700); err != nil {
		return err
	}
	for _, key := range []string{"host", "client"} {
		if err := runTool(ctx, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", s.file(key)); err != nil {
			return err
		}
	}
	config := fmt.Sprintf("ListenAddress %s\nHostKey %s\nAuthorizedKeysFile %s\n"+
		"PidFile none\nStrictModes no\nUsePAM no\nPasswordAuthentication no\n"+
		"SetEnv HOME=%s\n", // the shell would otherwise run the .bashrc of root, which may be slow
		s.address, s.file("host"), s.file("client.pub"), s.dir)
	if err := os.WriteFile(s.file("config"), []byte(config), 0o600); err != nil {
		return err
	}
	err := os.Mkdir(privsepDir, 0o755)
	s.made = err == nil
	if errors.Is(err, os.ErrExist) {
		return nil
	}
	return err
}

// command returns an ssh command that runs a shell command line on the server.
func (s *sshServer) command(ctx context.Context, from *netns, line string) *exec.Cmd {
	return from.command(ctx, "ssh", append(s.options(), "root@"+s.address, line)...)
}

// options returns the arguments with which ssh logs in to the server.
func (s *sshServer) options() []string {
	return []string{
		"-F", "/dev/null", "-c", cipher, "-i", s.file("client"), "-o", "BatchMode=yes", "-o", "LogLevel=ERROR",
		"-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null",
	}
}

// waitIdle waits until sshd has reaped its children, so that their CPU time is counted.
func (s *sshServer) waitIdle(ctx context.Context) error {
	pid := strconv.Itoa(s.cmd.Process.Pid)
	return waitFor(ctx, 10*time.Second, "sshd is idle", func() (bool, error) {
		children, err := os.ReadFile(filepath.Join("/proc", pid, "task", pid, "children"))
		return len(children) == 0, err
	})
}

// stop terminates sshd and removes its files.
func (s *sshServer) stop() error {
	if s.cmd != nil {
		_ = s.cmd.Process.Signal(syscall.SIGTERM) // it may have exited already
		_ = s.cmd.Wait()                          // the exit status is irrelevant
	}
	err := os.RemoveAll(s.dir)
	if s.made {
		err = errors.Join(err, os.Remove(privsepDir))
	}
	return err
}
