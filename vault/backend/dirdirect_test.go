package backend_test

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"testing"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

func TestDir_LoadsLargeUnalignedRanges(t *testing.T) {
	const length = 1 << 20
	content := make([]byte, 2*length+77)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	dir, _ := prepare(t)
	pack := backend.Handle{Kind: backend.Pack, Name: format.Hash(content).String()}
	must(t, dir.Save(t.Context(), pack, content))
	for _, offset := range []int{0, 1, 4095, 4096, len(content) - length} {
		for _, skew := range []int{0, 1, 4095} {
			buf := make([]byte, skew+length)[skew:]
			err := dir.Load(t.Context(), pack, int64(offset), buf)
			if err != nil || !bytes.Equal(buf, content[offset:][:length]) {
				t.Errorf("offset %d into a buffer at %d gives other bytes, or %v", offset, skew, err)
			}
		}
	}
	for _, offset := range []int{len(content) - length + 1, len(content) - 10, len(content) + 10} {
		if err := dir.Load(t.Context(), pack, int64(offset), make([]byte, length)); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("offset %d gives %v", offset, err)
		}
	}
}
