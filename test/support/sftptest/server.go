// Package sftptest runs OpenSSH's server or ProFTPD for tests and benchmarks. It needs root, but changes nothing on the machine:
// the account exists only in the mount namespace of each connection, and is limited to SFTP.
package sftptest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"btrmesh/vault/sftp"
)

// The only account.
const (
	User     = "owner"
	Password = "it's a secret"
	HomePath = "/run/home" // where the account sees Server.Home

	uid          = 65534
	passwordHash = "$5$btrmesh$t4HFY2e/wIJm5LkgHRo2XvQkEPstRzKhPVEdnOmLvF8"
)

// launch serves one connection on stdin and stdout. Its arguments are the server's directory and the home directory.
const launch = `mount -n --bind "$0/passwd" /etc/passwd && mount -n -t tmpfs -o mode=755 run /run && mkdir /run/sshd /run/home &&
mount -n --rbind "$1" /run/home && install -m 644 "$0/authorized_keys" /run && exec /usr/sbin/sshd -i -E "$0/log" -f "$0/config"`

// Server starts an sshd for each connection, so a change of its settings applies to the next one.
type Server struct {
	Network
	Home string

	dir     string
	handle  func(context.Context, net.Conn) error // serves one connection
	serving sync.WaitGroup
	closed  chan struct{}
}

// New prepares a server that keeps its settings in dir. Both directories must exist. The caller must add a host key,
// and call Close.
func New(dir, home string) (*Server, error) {
	s := &Server{Home: home, dir: dir, closed: make(chan struct{})}
	s.handle = s.runOpenSSH
	accounts := fmt.Sprintf("root:*:0:0::/:/bin/false\nsshd:*:100:100::/:/bin/false\n%s:%s:%d:%[3]d::%s:/bin/sh\n",
		User, passwordHash, uid, HomePath)
	err := errors.Join(os.Chown(home, uid, uid), s.prepend("passwd", accounts), s.Authorize(""),
		s.Configure("AuthorizedKeysFile /run/authorized_keys\nStrictModes no\nDisableForwarding yes\n"+
			"Subsystem sftp internal-sftp\nForceCommand internal-sftp"))
	return s, err
}

func (s *Server) prepend(name, line string) error {
	path := filepath.Join(s.dir, name)
	earlier, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return os.WriteFile(path, append([]byte(line+"\n"), earlier...), 0o644)
}

// Configure adds lines of sshd_config, which take precedence over earlier ones.
func (s *Server) Configure(lines string) error { return s.prepend("config", lines) }

// Authorize adds a line to authorized_keys.
func (s *Server) Authorize(line string) error { return s.prepend("authorized_keys", line) }

// NewHostKey adds or replaces the key of a type, such as ed25519. It returns the fingerprint that ssh-keygen prints.
func (s *Server) NewHostKey(ctx context.Context, keyType string) (string, error) {
	path := filepath.Join(s.dir, keyType)
	if err := os.RemoveAll(path); err != nil {
		return "", err
	}
	out, err := exec.CommandContext(ctx, "ssh-keygen", "-t", keyType, "-N", "", "-f", path).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("ssh-keygen: %w: %s", err, out)
	}
	key, err := sftp.ParseHostKey(string(out))
	if err != nil {
		return "", err
	}
	return key.Fingerprint, s.Configure("HostKey " + path)
}

// NewClientKey authorizes a new key, and returns its file.
func (s *Server) NewClientKey() (string, error) {
	key, err := sftp.GenerateKey()
	if err != nil {
		return "", err
	}
	login, err := sftp.ParseLogin(key)
	if err != nil {
		return "", err
	}
	path := filepath.Join(s.dir, "client")
	return path, errors.Join(os.WriteFile(path, key, 0o600), s.Authorize(login.PublicKey()))
}

// ResticOption returns the argument with which restic logs in with a key, and ignores the user's own settings.
func ResticOption(keyFile string) string {
	return "--option=sftp.args=" + strings.Join([]string{
		"-F /dev/null -c aes128-gcm@openssh.com -i " + keyFile, "IdentitiesOnly=yes", "IdentityAgent=none", "BatchMode=yes", "LogLevel=ERROR",
		"StrictHostKeyChecking=no", "UserKnownHostsFile=/dev/null",
	}, " -o ")
}

// Location returns the location of a directory at the address of a listener.
func Location(address, dir string) string { return "sftp://" + User + "@" + address + "/" + dir }

// Serve accepts connections in the background until Close.
func (s *Server) Serve(ctx context.Context, listener net.Listener) {
	s.serving.Go(func() {
		<-s.closed
		_ = listener.Close()
	})
	s.serving.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			s.serving.Go(func() { _ = s.handle(ctx, conn) }) // the client reports a failure
		}
	})
}

func (s *Server) runOpenSSH(ctx context.Context, conn net.Conn) error {
	defer conn.Close() //nolint:errcheck // usually closed already
	sshd := exec.CommandContext(ctx, "unshare", "--mount", "--propagation=slave", "sh", "-c", launch, s.dir, s.Home)
	requests, err := sshd.StdinPipe()
	if err != nil {
		return err
	}
	answers, err := sshd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := sshd.Start(); err != nil {
		return err
	}
	s.relay(conn, requests, answers, s.closed)
	return sshd.Wait()
}

// Close ends all connections, and waits for their processes.
func (s *Server) Close() {
	close(s.closed)
	s.serving.Wait()
}
