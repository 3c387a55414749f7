package verify

import (
	"context"
	"errors"
	"testing"

	"btrmesh/stream/wire"
)

func TestFetchPieces_RejectsBadAnswers(t *testing.T) {
	for name, parts := range map[string][]wire.PiecePart{
		"not requested": {{Offset: 4096, Size: 1}, {Data: []byte("x")}},
		"not announced": {{Data: []byte("x")}},
		"too long":      {{Size: 1}, {Data: []byte("xx")}},
		"huge":          {{Size: 1 << 30}},
		"negative":      {{Size: -1}},
	} {
		c := comparison{ask: func(_ context.Context, _ wire.DigestQuery, hear func(wire.Digests) error) error {
			for _, part := range parts {
				if err := hear(wire.Digests{Part: &part}); err != nil {
					return err
				}
			}
			return nil
		}}
		write := func(int64, []byte) error { return errors.New("written") }
		if err := c.fetchPieces(t.Context(), "file", []wire.Piece{{Damaged: true}}, write); !errors.Is(err, wire.ErrBadStream) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
