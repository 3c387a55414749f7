package wire

import (
	"errors"
	"fmt"
	"iter"
)

// Bounds of one exchange of records, in each direction.
const (
	MaxRecord      = 1 << 10 // bytes
	MaxRecordBytes = 4 << 20
	maxPageRecords = 512      // per frame
	maxPageBytes   = 60 << 10 // bytes
)

// RecordPage carries membership records (<= 62 KiB), in either direction during an exchange and
// from inviter to joiner after JoinAnswer. More is false on the last page.
type RecordPage struct {
	Records [][]byte `cbor:"1,keyasint"` // each <= 1 KiB, <= 512 of them
	More    bool     `cbor:"2,keyasint"`
}

func (RecordPage) frameType() frameType { return typeRecords }

// RecordPages splits records into pages that each fit a frame. The last page may be empty.
func RecordPages(records [][]byte) iter.Seq[RecordPage] {
	return func(yield func(RecordPage) bool) {
		var page RecordPage
		bytes := 0
		for _, r := range records {
			if bytes+len(r) > maxPageBytes || len(page.Records) == maxPageRecords {
				page.More = true
				if !yield(page) {
					return
				}
				page, bytes = RecordPage{}, 0
			}
			page.Records = append(page.Records, r)
			bytes += len(r)
		}
		yield(page)
	}
}

// Check validates the decoded fields.
func (p RecordPage) Check() error {
	if p.More && len(p.Records) == 0 {
		return errors.New("empty page before the last")
	}
	for _, r := range p.Records {
		if len(r) == 0 || len(r) > MaxRecord {
			return fmt.Errorf("record of %d bytes", len(r))
		}
	}
	return Within("records", len(p.Records), maxPageRecords)
}
