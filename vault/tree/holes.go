package tree

import (
	"context"
	"fmt"
	"sync"

	"btrmesh/btrfs/filetree"
	"btrmesh/vault/format"
)

const (
	// sparseMarker is the size of the blob of zeros that makes restic restore a file with holes.
	sparseMarker = 512 << 10
	// MaxZeroBlob is the size of the largest blob of zeros. A hole of 1 TiB takes 8.8 MB in its tree blob.
	MaxZeroBlob = 8 << 20
)

// Zeros stores the blobs that cover holes. It serves one write session, and is safe for concurrent use.
type Zeros struct {
	saver Saver
	saved sync.Map // blob IDs by size
}

// NewZeros returns a Zeros that stores its blobs through saver.
func NewZeros(saver Saver) *Zeros { return &Zeros{saver: saver} }

// AppendHole adds a hole to the Content, Sizes and Holes of n. The content so far must end at the hole's offset.
func (z *Zeros) AppendHole(ctx context.Context, n *Node, hole filetree.Extent) error {
	for done := int64(0); done < hole.Length; {
		size := zeroBlobSize(done, hole.Length-done)
		id, err := z.blob(ctx, size)
		if err != nil {
			return err
		}
		n.AppendBlob(id, int(size))
		done += size
	}
	n.Holes = append(n.Holes, hole)
	return nil
}

// zeroBlobSize returns the size of the next blob of a hole. It uses few different sizes, so that holes share blobs.
func zeroBlobSize(done, left int64) int64 {
	switch {
	case left < sparseMarker:
		return left
	case done == 0:
		return sparseMarker
	}
	return min(left-left%sparseMarker, MaxZeroBlob)
}

func (z *Zeros) blob(ctx context.Context, size int64) (format.ID, error) {
	known, _ := z.saved.Load(size)
	if id, found := known.(format.ID); found {
		return id, nil
	}
	id, err := z.saver.Save(ctx, format.DataBlob, make([]byte, size))
	if err != nil {
		return format.ID{}, fmt.Errorf("store a hole: %w", err)
	}
	z.saved.Store(size, id)
	return id, nil
}
