package s3_test

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"btrmesh/test/support/s3test"
	"btrmesh/vault/backend"
	"btrmesh/vault/s3"
)

var configFile = backend.Handle{Kind: backend.Config}

func startInMemory(t *testing.T, options s3test.Options) (*s3test.Fake, *s3.Bucket) {
	t.Helper()
	server := s3test.StartInMemory(t, options)
	return server, server.Open(t)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expectError(t *testing.T, err, class error, text string) {
	t.Helper()
	if err == nil || !errors.Is(err, class) || !strings.Contains(err.Error(), text) || strings.Contains(err.Error(), s3test.SecretKey) {
		t.Errorf("got error %v, want %v with %q", err, class, text)
	}
}

func named(kind backend.Kind, name string) backend.Handle {
	sum := sha256.Sum256([]byte(name))
	return backend.Handle{Kind: kind, Name: hex.EncodeToString(sum[:])}
}

// files is the content of a vault.
type files map[backend.Handle]string

func (f files) save(t *testing.T, store backend.Backend) {
	t.Helper()
	for h, content := range f {
		check(t, store.Save(t.Context(), h, []byte(content)))
	}
}

func (f files) expect(t *testing.T, store backend.Backend) {
	t.Helper()
	if got := download(t, store); !maps.Equal(got, f) {
		t.Fatalf("the vault holds\n%v, want\n%v", got, f)
	}
}

func download(t *testing.T, store backend.Backend) files {
	t.Helper()
	found := files{}
	for _, kind := range []backend.Kind{backend.Config, backend.Key, backend.Lock, backend.Snapshot, backend.Index, backend.Pack} {
		check(t, store.List(t.Context(), kind, func(info backend.Info) error {
			h := backend.Handle{Kind: kind, Name: info.Name}
			content := make([]byte, info.Size)
			err := store.Load(t.Context(), h, 0, content)
			found[h] += string(content)
			return err
		}))
	}
	return found
}

func smallVault() files {
	return files{
		configFile: "config", named(backend.Key, "key"): "key", named(backend.Index, "index"): "index",
		named(backend.Snapshot, "snapshot"): "snapshot", named(backend.Pack, "a"): "pack a", named(backend.Pack, "b"): "pack b",
	}
}

// moment returns a time after all changes so far and before all later ones, even for a server that records whole seconds.
func moment() time.Time {
	now := time.Now()
	time.Sleep(time.Until(now.Truncate(time.Second).Add(time.Second + 20*time.Millisecond)))
	return now
}

func asOf(t *testing.T, bucket *s3.Bucket, at time.Time) backend.Backend {
	t.Helper()
	view, err := bucket.AsOf(t.Context(), at)
	check(t, err)
	return view
}

func countFiles(ctx context.Context, store backend.Backend, kind backend.Kind) (int, error) {
	n := 0
	err := store.List(ctx, kind, func(backend.Info) error {
		n++
		return nil
	})
	return n, err
}
