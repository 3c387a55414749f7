package repo

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

func (f *fixture) visitor() *fixture {
	visitor := f.client(f.storage, "")
	visitor.options.Visitor = true
	visitor.restart()
	return visitor
}

func TestVisitor_ChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		id := f.backup(1, 2, 3)
		f.memory.TakeCounts()
		visitor := f.visitor()
		visitor.expectRestores()
		if err := visitor.Forget(t.Context(), id); !errors.Is(err, backend.ErrReadOnly) {
			t.Errorf("Forget: %v", err)
		}
		if counts := f.memory.TakeCounts(); counts.Saves+counts.Removes > 0 {
			t.Errorf("the requests were %+v", counts)
		}
	})
}

func TestVisitor_FollowsBlobsThatAPruneMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := inMemory(t)
		f.litter()
		var ids []format.ID
		var got, want []byte
		for _, seed := range seeds(0, 40, 3) {
			ids = append(ids, dataBlob(seed).ID)
			want = append(want, content(seed)...)
		}
		f.visitor().read(func(ctx context.Context, s *Reader) error {
			if f.prune().RepackedBytes == 0 {
				t.Error("the prune moved nothing")
			}
			err := s.LoadEach(ctx, ids, func(data []byte) error {
				got = append(got, data...)
				return nil
			})
			if _, err := s.Load(ctx, dataBlob(100)); !errors.Is(err, ErrDamaged) {
				t.Errorf("loading a pruned blob: %v", err)
			}
			return err
		})
		if !bytes.Equal(got, want) {
			t.Error("the visitor read other bytes")
		}
	})
}
