//go:build root

package backend_test

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/test/support/btrfstest"
	"btrmesh/vault/backend"
)

//test:full
func TestDir_LoadBypassesTheDeviceCache(t *testing.T) {
	disk := btrfstest.MountNTFS(t)
	dir := backend.NewDir(disk.Path + "/vault")
	must(t, dir.Prepare())
	content := make([]byte, 2<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	pack := backend.Handle{Kind: backend.Pack, Name: name}
	synctest.Test(t, func(t *testing.T) {
		wantNoticed := func(ctx context.Context, offset int, when string) {
			t.Helper()
			disk.Alter(content[offset:][:64])
			got := make([]byte, len(content))
			must(t, dir.Load(ctx, pack, 0, got))
			if got[offset] == content[offset] {
				t.Errorf("%s, Load returned cached data", when)
			}
		}
		must(t, dir.Save(t.Context(), pack, content))
		wantNoticed(t.Context(), 0, "at first")
		wantNoticed(backend.RequireMedium(t.Context()), 4096, "in a check")
		time.Sleep(time.Second)
		wantNoticed(t.Context(), 8192, "after a second")
		slices.Reverse(content)
		must(t, dir.Save(t.Context(), pack, content))
		wantNoticed(t.Context(), 0, "after Save")
	})
}

//test:full
func TestDir_LoadWithoutTheDevice(t *testing.T) {
	disk := btrfstest.MountNTFS(t)
	dir := backend.NewDir(disk.Path + "/vault")
	must(t, dir.Prepare())
	pack := backend.Handle{Kind: backend.Pack, Name: name}
	must(t, dir.Save(t.Context(), pack, []byte("content")))
	disk.HideDevice()

	got := make([]byte, len("content"))
	if err := dir.Load(t.Context(), pack, 0, got); err != nil || !bytes.Equal(got, []byte("content")) {
		t.Errorf("an ordinary Load gives %q, %v", got, err)
	}
	err := dir.Load(backend.RequireMedium(t.Context()), pack, 0, got)
	if !errors.Is(err, backend.ErrCached) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, backend.ErrUnavailable) {
		t.Errorf("a check gives %v", err)
	}
}
