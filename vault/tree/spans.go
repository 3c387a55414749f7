package tree

import (
	"fmt"

	"btrmesh/btrfs/filetree"
	"btrmesh/vault/format"
)

// Sizer looks up the plaintext size of a blob in the index of a repository.
type Sizer interface {
	Size(format.Blob) (bytes int, found bool)
}

// MissingBlobError means that the index lacks a blob of a file.
type MissingBlobError struct{ ID format.ID }

func (e *MissingBlobError) Error() string { return fmt.Sprintf("the vault has lost blob %s", e.ID) }

// Span is one data blob of a file, or one whole hole.
type Span struct {
	filetree.Extent
	Blob   format.ID // zero for a hole
	IsHole bool
}

func (s Span) end() int64 { return s.Offset + s.Length }

// AppendBlob adds a blob to the Content and Sizes of n.
func (n *Node) AppendBlob(id format.ID, size int) {
	n.Content = append(n.Content, id)
	n.Sizes = append(n.Sizes, uint32(size))
}

// Spans returns the layout of a regular file without loading a blob. It fails with a [*MissingBlobError] if the
// index lacks one, and with [ErrInvalid] if their sizes disagree with the node.
func (n *Node) Spans(index Sizer) ([]Span, error) {
	sizes := make([]uint32, len(n.Content))
	for i, id := range n.Content {
		if i > 0 && id == n.Content[i-1] { // a large hole repeats one blob
			sizes[i] = sizes[i-1]
			continue
		}
		size, found := index.Size(format.Blob{Type: format.DataBlob, ID: id})
		if !found {
			return nil, &MissingBlobError{id}
		}
		sizes[i] = uint32(size)
	}
	return n.spans(sizes)
}

// Layout is like [Node.Spans], but prefers the Sizes of n to the index. It then succeeds even if blobs are lost.
func (n *Node) Layout(index Sizer) ([]Span, error) {
	if len(n.Sizes) == len(n.Content) {
		return n.spans(n.Sizes)
	}
	return n.Spans(index)
}

func (n *Node) spans(sizes []uint32) ([]Span, error) {
	var spans []Span
	var offset int64
	holes := n.Holes
	for i, id := range n.Content {
		span := Span{Offset: offset, Length: int64(sizes[i]), Blob: id}
		offset = span.end()
		if len(holes) == 0 || span.end() <= holes[0].Offset {
			spans = append(spans, span)
			continue
		}
		hole := Span{Extent: holes[0], IsHole: true}
		if span.Offset < hole.Offset || span.end() > hole.end() {
			return nil, invalid("%q has a hole within a blob", n.Name)
		}
		if span.end() == hole.end() {
			spans = append(spans, hole)
			holes = holes[1:]
		}
	}
	if offset != n.Size {
		return nil, invalid("%q has %d bytes, but its blobs have %d", n.Name, n.Size, offset)
	}
	return spans, nil
}
