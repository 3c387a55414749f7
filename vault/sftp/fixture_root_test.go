//go:build root

package sftp_test

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"btrmesh/test/support/sftptest"
	"btrmesh/vault/backend"
	"btrmesh/vault/sftp"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got the error %v, want %v", got, want)
	}
}

func configFor(t *testing.T, server sftptest.Running, dir string) sftp.Config {
	t.Helper()
	at, err := sftp.ParseLocation(sftptest.Location(server.Address, dir))
	must(t, err)
	return sftp.Config{Location: at, HostKey: sftp.HostKey{Fingerprint: server.Fingerprint}, Login: password(t, sftptest.Password)}
}

func password(t *testing.T, text string) sftp.Login {
	t.Helper()
	login, err := sftp.ParseLogin([]byte(sftp.PasswordCredentials(text)))
	must(t, err)
	return login
}

func open(t *testing.T, config sftp.Config) *sftp.Client {
	t.Helper()
	client := sftp.New(config)
	t.Cleanup(func() { must(t, client.Close()) })
	return client
}

func prepared(t *testing.T, config sftp.Config) *sftp.Client {
	t.Helper()
	client := open(t, config)
	must(t, client.Prepare(t.Context()))
	return client
}

func randomPack(size int) (backend.Handle, []byte) {
	content := make([]byte, size)
	rand.Read(content)
	return backend.Handle{Kind: backend.Pack, Name: fmt.Sprintf("%x", sha256.Sum256(content))}, content
}

func wantFile(t *testing.T, client *sftp.Client, h backend.Handle, want []byte) {
	t.Helper()
	got := make([]byte, len(want))
	must(t, client.Load(t.Context(), h, 0, got))
	if !bytes.Equal(got, want) {
		t.Fatalf("%s has other bytes than were saved", h.Path())
	}
}

func countListed(t *testing.T, client *sftp.Client, kind backend.Kind) (n int, err error) {
	t.Helper()
	err = client.List(t.Context(), kind, func(backend.Info) error {
		n++
		return nil
	})
	return n, err
}

// wantOnDisk counts the packs in the directory "vault", including temporary files.
func wantOnDisk(t *testing.T, server sftptest.Running, want int) {
	t.Helper()
	if files, err := filepath.Glob(server.Home + "/vault/data/*/*"); err != nil || len(files) != want {
		t.Fatalf("the server has %v (%v), want %d files", files, err, want)
	}
}

func wantReserve(t *testing.T, dir string, want int64) {
	t.Helper()
	info, err := os.Stat(filepath.Join(dir, backend.ReserveName))
	must(t, err)
	if info.Size() != want {
		t.Fatalf("the reserve has %d bytes, want %d", info.Size(), want)
	}
}
