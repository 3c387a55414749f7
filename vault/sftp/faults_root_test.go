//go:build root

package sftp_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
	"testing"
	"time"

	"btrmesh/internal/throttle"
	"btrmesh/test/support/sftptest"
	"btrmesh/vault/backend"
)

func wantOutage(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(err, backend.ErrUnavailable) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.ErrUnexpectedEOF) {
		t.Fatalf("got the error %v, want only an outage", err)
	}
}

//test:full
func TestClient_CutConnection(t *testing.T) {
	server := sftptest.Start(t, t.TempDir())
	client := prepared(t, configFor(t, server, "vault"))
	once := client.WithPatience(0)
	h, content := randomPack(4 << 20)

	server.CutAfter.Store(1 << 20)
	wantOutage(t, once.Save(t.Context(), h, content))
	wantOnDisk(t, server, 1)
	if n, err := countListed(t, client, backend.Pack); err != nil || n != 0 {
		t.Fatalf("%d packs are listed after a cut upload (%v)", n, err)
	}
	server.CutAfter.Store(1 << 20)
	must(t, client.Save(t.Context(), h, content))
	wantOnDisk(t, server, 2)
	must(t, client.Sweep(t.Context()))
	wantOnDisk(t, server, 1)

	server.CutAfter.Store(1 << 20)
	wantOutage(t, once.Load(t.Context(), h, 0, make([]byte, len(content))))
	server.CutAfter.Store(1 << 20)
	wantFile(t, client, h, content)

	const files = 1000
	for i := range files {
		must(t, os.WriteFile(fmt.Sprintf("%s/vault/index/%064x", server.Home, i), nil, 0o644))
	}
	server.CutAfter.Store(100_000)
	if n, err := countListed(t, client, backend.Index); err != nil || n != files || server.CutAfter.Load() > 0 {
		t.Errorf("a cut listing has %d files (%v)", n, err)
	}
}

//test:full
func TestClient_SilentServer(t *testing.T) {
	server := sftptest.Start(t, t.TempDir())
	config := configFor(t, server, "vault")
	client := prepared(t, config)
	h, content := randomPack(1 << 20)

	// An upload does not wait for each answer, so it gets to its end although the server is silent. It can then be cancelled.
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	wantError(t, client.Save(throttle.WithObserver(ctx, func(sent int64) {
		if sent == int64(len(content)) {
			cancel()
		}
		server.IsSilent.Store(true)
	}), h, content), context.Canceled)
	must(t, client.Close())
	server.IsSilent.Store(false)

	client = open(t, config.WithQuietLimit(time.Second))
	_, err := client.Size(t.Context(), h)
	wantError(t, err, fs.ErrNotExist)
	fallSilent := throttle.WithObserver(t.Context(), func(int64) { server.IsSilent.Store(true) })
	wantOutage(t, client.WithPatience(0).Save(fallSilent, h, content))
	server.IsSilent.Store(false)
	must(t, client.Save(t.Context(), h, content))
	wantFile(t, client, h, content)
}

//test:full
func TestClient_MissingVaultIsAnOutage(t *testing.T) {
	server := sftptest.Start(t, t.TempDir())
	client := prepared(t, configFor(t, server, "vault"))
	h, content := randomPack(10)
	must(t, os.Remove(server.Home+"/vault/data")) // copying tools drop empty directories
	must(t, client.Save(t.Context(), h, content))
	wantOutages := func() {
		_, sizeErr := client.Size(t.Context(), h)
		_, listErr := countListed(t, client, backend.Pack)
		for _, err := range []error{
			sizeErr, listErr, client.Load(t.Context(), h, 0, content), client.Save(t.Context(), h, content), client.Remove(t.Context(), h),
			client.Reserve(t.Context(), 1),
		} {
			wantOutage(t, err)
		}
	}
	must(t, os.Rename(server.Home+"/vault", server.Home+"/away"))
	wantOutages()
	must(t, os.Mkdir(server.Home+"/vault", 0o755)) // an empty mount point
	wantOutages()
	wantOutage(t, open(t, configFor(t, server, "unmounted/vault")).Prepare(t.Context()))
	wantError(t, open(t, configFor(t, server, "vault/of-root")).Prepare(t.Context()), backend.ErrDenied)
}

//test:full
func TestClient_FullAndReadOnlyDisk(t *testing.T) {
	home := t.TempDir()
	must(t, syscall.Mount("disk", home, "tmpfs", 0, "size=4m"))
	t.Cleanup(func() { must(t, syscall.Unmount(home, syscall.MNT_DETACH)) })
	server := sftptest.Start(t, home)
	client := prepared(t, configFor(t, server, "vault"))
	h, content := randomPack(2 << 20)
	wantError(t, client.Reserve(t.Context(), 5<<20), backend.ErrFull)
	wantError(t, client.Save(t.Context(), h, content), backend.ErrFull)
	wantOnDisk(t, server, 0)
	must(t, client.Release(t.Context()))
	must(t, client.Save(t.Context(), h, content))

	must(t, syscall.Mount("", home, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
	wantError(t, client.Save(t.Context(), h, content), backend.ErrReadOnly)
	wantFile(t, client, h, content)
}
