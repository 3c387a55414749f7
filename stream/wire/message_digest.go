package wire

import (
	"errors"

	"btrmesh/btrfs"
)

// DigestQuery requests the digests of a snapshot, as computed by package btrfs/digest (target →
// source, <= 20 KiB). It opens a KindDigest stream. The source replies with Digests until the stream
// ends, or with a Refusal.
type DigestQuery struct {
	Share    string     `cbor:"1,keyasint"` // of the replica
	Snapshot btrfs.UUID `cbor:"2,keyasint"` // UUID on the original source
	Dir      []byte     `cbor:"3,keyasint"` // directory whose entries to list; empty lists all directories
	From     []byte     `cbor:"4,keyasint"` // directory or name to start at
	Most     uint32     `cbor:"5,keyasint"` // maximum number of entries

	// File, if set, requests the data of those Pieces that differ, instead of digests. A source that does
	// not know this field answers without Digests.Part.
	File   []byte  `cbor:"70,keyasint,omitempty"`
	Pieces []Piece `cbor:"71,keyasint,omitempty"`
}

// Piece describes the target's copy of a piece of a file; see package btrfs/digest.
type Piece struct {
	Offset  int64  `cbor:"1,keyasint"`
	Sum     uint64 `cbor:"2,keyasint"`
	Damaged bool   `cbor:"3,keyasint,omitzero"`
}

// PiecePart is part of the answer to one Piece. The first has no Data and announces Size bytes, which
// the following ones carry. Size is 0 if the source's piece is equal or unreadable.
type PiecePart struct {
	Offset int64  `cbor:"1,keyasint,omitzero"`
	Size   int    `cbor:"2,keyasint,omitzero"`
	Data   []byte `cbor:"3,keyasint,omitempty"`
}

// Limits of a request for pieces.
const (
	MaxPieces    = 256      // in one DigestQuery
	MaxPiecePart = 32 << 10 // bytes of data in one PiecePart
)

// Digests is the next batch of results (source → target, <= 64 KiB). The source sends an empty
// batch every few seconds as a keepalive.
type Digests struct {
	All  []Digest   `cbor:"1,keyasint"` // <= 1024
	Part *PiecePart `cbor:"70,keyasint,omitempty"`
}

// Digest summarizes the content of a directory or an entry.
type Digest struct {
	_       struct{} `cbor:",toarray"`
	Name    []byte   // of an entry, or the path of a directory; any bytes
	Sums    []uint64 // one for a directory, one per aspect for an entry; <= 16
	Damaged bool     // reading it from disk failed
}

// MaxDigests is the maximum number of digests in one message.
const MaxDigests = 1024

func (DigestQuery) frameType() frameType { return typeDigestOf }
func (Digests) frameType() frameType     { return typeDigests }

// Check validates the decoded fields.
func (q DigestQuery) Check() error {
	return errors.Join(checkNames(q.Share), Within("path", len(q.Dir), maxPath), Within("path", len(q.From), maxPath),
		Within("path", len(q.File), maxPath), Within("pieces", len(q.Pieces), MaxPieces))
}

// Check validates the decoded fields.
func (d Digests) Check() error {
	for _, one := range d.All {
		if err := errors.Join(Within("path", len(one.Name), maxPath), Within("sums", len(one.Sums), 16)); err != nil {
			return err
		}
	}
	return Within("digests", len(d.All), MaxDigests)
}
