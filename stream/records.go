package stream

import (
	"context"
	"fmt"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// Records is this appliance's set of membership records. This package treats a record as opaque
// data of at most 1 KiB. Implementations must be safe for concurrent use.
type Records interface {
	// Digest returns a hash that is equal for equal sets.
	Digest() [32]byte
	// All returns the records, at most 4 MiB.
	All() [][]byte
	// Merge verifies records from a peer and stores the valid ones before it returns. The records
	// are untrusted: only their lengths have been checked. Rejecting a record must not cause an
	// error, because after an error the two appliances exchange only gossip.
	Merge(ctx context.Context, from certs.ID, raw [][]byte) error
}

func sendRecords(w *frameStream, records [][]byte) error {
	for page := range wire.RecordPages(records) {
		if err := w.send(page); err != nil {
			return err
		}
	}
	return nil
}

// receiveRecords reads the records written by sendRecords.
func receiveRecords(w *frameStream) ([][]byte, error) {
	var all [][]byte
	total := 0
	for {
		page, err := next[wire.RecordPage](w)
		if err != nil {
			return nil, err
		}
		for _, r := range page.Records {
			total += len(r)
		}
		if err := wire.Within("bytes of records", total, wire.MaxRecordBytes); err != nil {
			return nil, fmt.Errorf("%w: %w", wire.ErrBadStream, err)
		}
		all = append(all, page.Records...)
		if !page.More {
			return all, nil
		}
	}
}
