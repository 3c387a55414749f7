//go:build root

package sftp_test

import (
	"context"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"btrmesh/test/support/sftptest"
	"btrmesh/vault/backend"
)

//test:full
func TestClient_ProFTPD(t *testing.T) {
	testContract(t, sftptest.StartProFTPD(t, t.TempDir()))
}

//test:full
func TestSave_OverlapsOnProFTPDBehindASlowLink(t *testing.T) {
	server := sftptest.StartProFTPD(t, t.TempDir())
	client := prepared(t, configFor(t, server, "vault"))
	server.Bandwidth.Store(20_000_000 / 8)
	server.RoundTrip.Store(int64(20 * time.Millisecond))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	packs := map[backend.Handle][]byte{}
	for range 4 {
		h, content := randomPack(3 << 20)
		packs[h] = content
	}
	var saving errgroup.Group
	for h, content := range packs {
		saving.Go(func() error { return client.WithPatience(0).Save(ctx, h, content) })
	}
	must(t, saving.Wait())
	server.Bandwidth.Store(0)
	for h, content := range packs {
		wantFile(t, client, h, content)
	}
}
