//go:build root

package sftp_test

import (
	"bufio"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"btrmesh/internal/throttle"
	"btrmesh/test/support/backendtest"
	"btrmesh/test/support/sftptest"
	"btrmesh/vault/backend"
	"btrmesh/vault/sftp"
)

// testContract returns a client of the directory "vault".
func testContract(t *testing.T, server sftptest.Running) *sftp.Client {
	t.Helper()
	backendtest.Suite(t, func(t *testing.T) backend.Backend {
		t.Helper()
		return prepared(t, configFor(t, server, rand.Text()))
	})
	client := prepared(t, configFor(t, server, "vault"))
	must(t, backend.Try(t.Context(), client))
	h, content := randomPack(3<<20 + 1)
	for _, version := range [][]byte{make([]byte, len(content)), content, content} {
		must(t, client.Save(t.Context(), h, version))
		wantFile(t, client, h, version)
	}
	wantOnDisk(t, server, 1)
	wantError(t, client.Load(t.Context(), h, 1, content), io.ErrUnexpectedEOF)
	h, content = randomPack(10_000)
	must(t, client.Save(throttle.With(t.Context(), throttle.New(60_000)), h, content))
	wantFile(t, client, h, content)
	for _, size := range []int64{1000, 1000, 300_000} {
		must(t, client.Reserve(t.Context(), size))
		wantReserve(t, server.Home+"/vault", size)
	}
	return client
}

//test:full
func TestClient_OpenSSH(t *testing.T) {
	server := sftptest.Start(t, t.TempDir())
	client := testContract(t, server)
	if free, total, err := client.Space(t.Context()); err != nil || free <= 0 || total < free || client.LacksSync() {
		t.Errorf("%d of %d bytes are free (%v); lacks fsync: %t", free, total, err, client.LacksSync())
	}
	before := server.Connections.Load()
	absolute := open(t, configFor(t, server, sftptest.HomePath+"/vault"))
	if n, err := countListed(t, absolute, backend.Pack); err != nil || n != 2 || server.Connections.Load() != before+1 {
		t.Errorf("the absolute path has %d packs (%v), after %d connections", n, err, server.Connections.Load()-before)
	}
}

//test:full
func TestClient_WithoutExtensions(t *testing.T) {
	server := sftptest.Start(t, t.TempDir())
	must(t, server.Configure("MaxSessions 1\nForceCommand internal-sftp -P fsync,posix-rename,statvfs"))
	client := testContract(t, server)
	if _, total, err := client.Space(t.Context()); err != nil || total != 0 || !client.LacksSync() {
		t.Errorf("the size is %d (%v); lacks fsync: %t", total, err, client.LacksSync())
	}
	must(t, client.Reserve(t.Context(), 0))
	wantReserve(t, server.Home+"/vault", 1<<20)
}

//test:full
func TestClient_Rclone(t *testing.T) {
	home, keyFile := t.TempDir(), t.TempDir()+"/key"
	key, err := sftp.GenerateKey()
	must(t, err)
	must(t, os.WriteFile(keyFile, key, 0o600))
	signer, err := ssh.ParsePrivateKey(key)
	must(t, err)
	rclone := exec.CommandContext(t.Context(), "rclone", "serve", "sftp", home, "--config=", "--authorized-keys=", "--addr=127.0.0.1:0",
		"--key", keyFile, "--user", sftptest.User, "--pass", sftptest.Password)
	log, err := rclone.StderrPipe()
	must(t, err)
	must(t, rclone.Start())
	server := sftptest.Running{Server: &sftptest.Server{Home: home}, Fingerprint: ssh.FingerprintSHA256(signer.PublicKey())}
	for lines := bufio.NewScanner(log); server.Address == "" && lines.Scan(); {
		server.Address = regexp.MustCompile(`127\.0\.0\.1:\d+`).FindString(lines.Text())
	}
	go io.Copy(io.Discard, log)             //nolint:errcheck // ends with rclone
	t.Cleanup(func() { _ = rclone.Wait() }) // the end of the test kills it
	_, _, err = testContract(t, server).Space(t.Context())
	must(t, err)
}

//test:full
func TestHostKey_IsPinnedWithItsType(t *testing.T) {
	server := sftptest.Start(t, t.TempDir())
	config := configFor(t, server, "vault")
	for _, keyType := range []string{"ecdsa", "rsa"} {
		added, err := server.NewHostKey(t.Context(), keyType)
		must(t, err)
		prepared(t, config) // the earlier pin still works
		config.HostKey = sftp.HostKey{Fingerprint: added}
		config.HostKey = prepared(t, config).HostKey()
		before := server.Connections.Load()
		prepared(t, config)
		if n := server.Connections.Load() - before; n != 1 || !strings.Contains(config.HostKey.Type, keyType) {
			t.Errorf("the pin %v takes %d connections", config.HostKey, n)
		}
	}
	replaced, err := server.NewHostKey(t.Context(), "ed25519")
	must(t, err)
	for _, pin := range []sftp.HostKey{{}, {Fingerprint: server.Fingerprint}, {Fingerprint: server.Fingerprint, Type: "ssh-ed25519"}} {
		config.HostKey = pin
		err := open(t, config).Prepare(t.Context())
		if mismatch, ok := errors.AsType[*sftp.HostKeyError](err); !ok || mismatch.Seen.Fingerprint != replaced {
			t.Errorf("the pin %v gives %v", pin, err)
		}
	}
}

//test:full
func TestLogin_RefusalIsNotRetried(t *testing.T) {
	server := sftptest.Start(t, t.TempDir())
	config := configFor(t, server, "vault")
	credentials, err := sftp.GenerateKey()
	must(t, err)
	key, err := sftp.ParseLogin(credentials)
	must(t, err)
	for _, config.Login = range []sftp.Login{{}, password(t, "wrong"), key} {
		wantError(t, open(t, config).Prepare(t.Context()), sftp.ErrLoginRefused)
	}
	if n := server.Connections.Load(); n != 3 {
		t.Errorf("three logins took %d connections", n)
	}
	must(t, server.Authorize(key.PublicKey()))
	prepared(t, config)
}

//test:full
func TestLogin_RefusalIsRepeatedOnlyOnRequest(t *testing.T) {
	server := sftptest.Start(t, t.TempDir())
	config := configFor(t, server, "vault")
	credentials, err := sftp.GenerateKey()
	must(t, err)
	config.Login, err = sftp.ParseLogin(credentials)
	must(t, err)
	client := open(t, config)
	for range 5 {
		wantError(t, client.Prepare(t.Context()), sftp.ErrLoginRefused)
	}
	if n := server.Connections.Load(); n != 1 {
		t.Errorf("five operations took %d connections", n)
	}
	must(t, server.Authorize(config.Login.PublicKey()))
	client.RetryLogin()
	must(t, client.Prepare(t.Context()))
}
