package repo

import (
	"bytes"
	"context"
	"slices"
	"testing"

	"btrmesh/internal/vault/backend/backendtest"
	"btrmesh/internal/vault/format"
)

func TestRepository_RoundTrip(t *testing.T) {
	store := backendtest.NewMemory()
	r, err := Create(t.Context(), store, "key", Options{CacheDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	var ids []format.ID
	var want, got []byte
	for range 3 {
		err = r.Write(t.Context(), func(ctx context.Context, w *Writer) error {
			for i := range 5000 {
				data := bytes.Repeat([]byte{byte(i), byte(len(ids) >> 8)}, i%300)
				id, err := w.Save(ctx, format.DataBlob, data)
				if err != nil {
					return err
				}
				ids = append(ids, id)
				want = append(want, data...)
			}
			_, err := w.Commit(ctx, format.Snapshot{})
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	r, err = Open(t.Context(), store, "key", Options{CacheDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	err = r.Read(t.Context(), func(ctx context.Context, s *Reader) error {
		if list, _, err := s.Snapshots(ctx); len(list) != 3 {
			t.Errorf("got %d snapshots: %v", len(list), err)
		}
		return s.LoadEach(ctx, slices.Values(ids), func(data []byte) error {
			got = append(got, data...)
			return nil
		})
	})
	if err != nil || !bytes.Equal(got, want) {
		t.Fatalf("read %d of %d bytes: %v", len(got), len(want), err)
	}
}
