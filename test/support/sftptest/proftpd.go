package sftptest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// proftpdConfig takes the server's directory.
const proftpdConfig = `LoadModule mod_sftp.c
ServerType inetd
DefaultAddress 127.0.0.1
DefaultServer on
UseIPv6 off
UseReverseDNS off
ScoreboardFile off
DelayTable none
WtmpLog off
SystemLog "%[1]s/log"
AuthOrder mod_auth_file.c
AuthUserFile "%[1]s/accounts"
RequireValidShell off
DefaultRoot ~
AllowOverwrite on
SFTPEngine on
SFTPHostKey "%[1]s/ed25519"
SFTPAuthorizedUserKeys "file:%[1]s/authorized_keys"
`

// StartProFTPD is like Start for ProFTPD with mod_sftp. At first it accepts only the password, and Configure has no effect.
func StartProFTPD(tb testing.TB, home string) Running {
	tb.Helper()
	r := prepare(tb, home)
	r.handle = r.runProFTPD
	account := fmt.Appendf(nil, "%s:%s:%d:%[3]d::%s:/bin/sh\n", User, passwordHash, uid, home)
	err := errors.Join(
		os.Chmod(filepath.Dir(home), 0o755), // the account must reach its home
		os.WriteFile(filepath.Join(r.dir, "accounts"), account, 0o600),
		r.prepend("proftpd.conf", fmt.Sprintf(proftpdConfig, r.dir)))
	if err != nil {
		tb.Fatal(err)
	}
	return r.listen(tb)
}

func (s *Server) runProFTPD(ctx context.Context, conn net.Conn) error {
	defer conn.Close() //nolint:errcheck // usually closed already
	near, far, err := connectedSockets()
	if err != nil {
		return err
	}
	proftpd := exec.CommandContext(ctx, "/usr/sbin/proftpd", "--config", filepath.Join(s.dir, "proftpd.conf"))
	proftpd.Stdin = far
	proftpd.Stdout = far
	proftpd.Stderr = os.Stderr
	if err := errors.Join(proftpd.Start(), far.Close()); err != nil {
		return errors.Join(err, near.Close())
	}
	s.relay(conn, near, near, s.closed)
	return proftpd.Wait()
}

// connectedSockets returns both ends of a TCP connection on the loopback interface. ProFTPD does not work on pipes.
func connectedSockets() (near net.Conn, far *os.File, err error) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return nil, nil, err
	}
	defer listener.Close() //nolint:errcheck // it has done its work
	address, _ := listener.Addr().(*net.TCPAddr)
	dialed, err := net.DialTCP("tcp", nil, address)
	if err != nil {
		return nil, nil, err
	}
	defer dialed.Close() //nolint:errcheck // far is a duplicate
	if near, err = listener.Accept(); err != nil {
		return nil, nil, err
	}
	if far, err = dialed.File(); err != nil {
		return nil, nil, errors.Join(err, near.Close())
	}
	return near, far, nil
}
