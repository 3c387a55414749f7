package verify

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"

	"btrmesh/btrfs/digest"
	"btrmesh/certs"
	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

// paced returns pass, slowed so that the data of a repair obeys the bandwidth limits for a peer and a task.
func (svc *Service) paced(ctx context.Context, peer certs.ID, task string, pass func(wire.Digests) error) func(wire.Digests) error {
	if peer == svc.Me {
		return pass
	}
	return func(d wire.Digests) error {
		if d.Part == nil {
			return pass(d)
		}
		if _, err := transfer.Paced(ctx, io.Discard, svc.Limits.Between(peer, task), d.Part.Data); err != nil {
			return err
		}
		return pass(d)
	}
}

// sendPieces sends the pieces of a file that differ from the target's, except those that are unreadable
// here too.
func sendPieces(root *os.File, q wire.DigestQuery, send func(wire.Digests) error) error {
	file, err := digest.OpenFile(root, string(q.File))
	if err != nil {
		return &wire.Refusal{Code: wire.IO, Text: err.Error()}
	}
	defer file.Close() //nolint:errcheck // opened for reading
	for _, theirs := range q.Pieces {
		piece, err := file.Piece(theirs.Offset)
		if err != nil {
			return err
		}
		if !theirs.Damaged && theirs.Sum == piece.Sum() {
			piece.Data = nil
		}
		if err := send(wire.Digests{Part: &wire.PiecePart{Offset: piece.Offset, Size: len(piece.Data)}}); err != nil {
			return err
		}
		for part := range slices.Chunk(piece.Data, wire.MaxPiecePart) {
			if err := send(wire.Digests{Part: &wire.PiecePart{Data: part}}); err != nil {
				return err
			}
		}
	}
	return nil
}

// fetchPieces calls write for each of the given pieces of a file that differs on the source.
func (c *comparison) fetchPieces(ctx context.Context, path string, pieces []wire.Piece, write func(int64, []byte) error) error {
	if len(pieces) == 0 {
		return nil
	}
	q := c.of
	q.File, q.Pieces = []byte(path), pieces
	var piece wire.PiecePart
	return c.ask(ctx, q, func(d wire.Digests) error {
		if d.Part == nil {
			return fmt.Errorf("digests instead of data: %w", wire.ErrBadStream)
		}
		if len(d.Part.Data) == 0 {
			piece = *d.Part
		}
		piece.Data = append(piece.Data, d.Part.Data...)
		requested := slices.ContainsFunc(pieces, func(p wire.Piece) bool { return p.Offset == piece.Offset })
		switch {
		case !requested || piece.Size > digest.PieceSize || len(piece.Data) > piece.Size:
			return fmt.Errorf("unexpected data at byte %d: %w", piece.Offset, wire.ErrBadStream)
		case piece.Size > 0 && len(piece.Data) == piece.Size:
			return write(piece.Offset, piece.Data)
		}
		return nil
	})
}
