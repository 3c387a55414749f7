package files

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/fxamacker/cbor/v2"
	"github.com/klauspost/compress/zstd"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/certs"
	"btrmesh/files/browse"
	"btrmesh/internal/cbortime"
	"btrmesh/stream/wire"
)

// A request on a wire.KindFiles stream is one CBOR map. The response is a zstd stream of records,
// each a big-endian 32-bit length and a CBOR map. Strings are CBOR byte strings, because file names
// need not be UTF-8.
const (
	maxRecord  = 4 << 20 // bytes; a chunk, or an entry with all its extended attributes
	zstdWindow = 1 << 20
)

// replicaRef identifies a replica on its holder.
type replicaRef struct {
	Source certs.ID   `cbor:"1,keyasint"`
	Share  string     `cbor:"2,keyasint"`
	Pool   string     `cbor:"3,keyasint"`
	Disk   btrfs.UUID `cbor:"4,keyasint,omitzero"` // finds the pool after a rename
}

// request calls one method of browse.Store.
type request struct {
	Replica   replicaRef           `cbor:"1,keyasint"`
	Snapshots bool                 `cbor:"2,keyasint,omitzero"`
	Stat      *browse.StatQuery    `cbor:"3,keyasint,omitempty"`
	Search    *browse.SearchQuery  `cbor:"4,keyasint,omitempty"`
	Read      *browse.ReadQuery    `cbor:"5,keyasint,omitempty"`
	Compare   *browse.CompareQuery `cbor:"6,keyasint,omitempty"`
	Batches   bool                 `cbor:"7,keyasint,omitzero"`  // with Snapshots: the reader can tell batches of deleted files from snapshots
	ReadEach  *browse.ReadQuery    `cbor:"8,keyasint,omitempty"` // a query with Each, which a peer must refuse rather than ignore
}

func (r request) readsData() bool { return r.Read != nil || r.ReadEach != nil }

var errUnknownRequest = errors.New("its version of btrmesh does not know this request")

// record is one item of a response. The last has End set.
type record struct {
	Snapshot *browse.Snapshot `cbor:"1,keyasint,omitempty"`
	Match    *browse.Match    `cbor:"2,keyasint,omitempty"`
	Entry    *filetree.Entry  `cbor:"3,keyasint,omitempty"`
	Chunk    *filetree.Chunk  `cbor:"4,keyasint,omitempty"`
	End      bool             `cbor:"5,keyasint,omitzero"`
	Error    string           `cbor:"6,keyasint,omitzero"` // with End

	Unreadable bool   `cbor:"7,keyasint,omitzero"` // Error is a filetree.ErrUnreadable
	Stub       string `cbor:"8,keyasint,omitzero"` // only on request; see filetree.StubSink

	Spot *filetree.Spot `cbor:"9,keyasint,omitempty"`
}

var (
	encMode = sync.OnceValues(cbor.EncOptions{String: cbor.StringToByteString, Time: cbor.TimeRFC3339NanoUTC}.EncMode)
	decMode = sync.OnceValues(cbor.DecOptions{
		ByteStringToString: cbor.ByteStringToStringAllowed, ByteStringToTime: cbor.ByteStringToTimeAllowed,
		DupMapKey: cbor.DupMapKeyEnforcedAPF, IndefLength: cbor.IndefLengthForbidden, TagsMd: cbor.TagsForbidden,
		MaxNestedLevels: 8, MaxArrayElements: 16 << 10, MaxMapPairs: 64,
	}.DecMode)
)

func encode[T request | record](message T) ([]byte, error) {
	mode, err := encMode()
	if err != nil {
		return nil, err
	}
	return mode.Marshal(message)
}

func decode[T request | record](data []byte) (message T, err error) {
	mode, err := decMode()
	if err != nil {
		return message, err
	}
	if err := mode.Unmarshal(data, &message); err != nil {
		return message, err
	}
	return message, cbortime.Check(&message)
}

// recordWriter writes the records of a response. It is a filetree.Sink.
type recordWriter struct{ w io.Writer }

func (r recordWriter) Entry(e filetree.Entry) error { return r.write(record{Entry: &e}) }
func (r recordWriter) Data(c filetree.Chunk) error  { return r.write(record{Chunk: &c}) }

// stubWriter is a recordWriter for a peer that asked for stubs.
type stubWriter struct{ recordWriter }

func (s stubWriter) Stub(path string) error { return s.write(record{Stub: path}) }

// failure returns the error that a record reports.
func (r record) failure() error {
	for _, known := range []error{browse.ErrNoReplica, errUnknownRequest} {
		if r.Error == known.Error() {
			return known
		}
	}
	err := errors.New(wire.Clip(r.Error, wire.MaxText))
	if r.Unreadable {
		return filetree.Unreadable(err)
	}
	return err
}

func (r recordWriter) write(rec record) error {
	data, err := encode(rec)
	if err == nil {
		err = binary.Write(r.w, binary.BigEndian, uint32(len(data)))
	}
	if err == nil {
		_, err = r.w.Write(data)
	}
	return err
}

// writeResponse writes the records of produce and then its outcome.
func writeResponse(w io.Writer, produce func(recordWriter) error) error {
	compressed, err := zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(zstdWindow), zstd.WithLowerEncoderMem(true))
	if err != nil {
		return err
	}
	records, last := recordWriter{compressed}, record{End: true}
	if err := produce(records); err != nil {
		last.Error = err.Error()
		last.Unreadable = errors.Is(err, filetree.ErrUnreadable)
	}
	return errors.Join(records.write(last), compressed.Close())
}

// readResponse calls handle with each record and its encoded size, and returns the outcome.
func readResponse(r io.Reader, handle func(rec record, size int) error) error {
	plain, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(zstdWindow))
	if err != nil {
		return err
	}
	defer plain.Close()
	var data []byte
	for {
		var size uint32
		if err := binary.Read(plain, binary.BigEndian, &size); err != nil {
			return wire.NoEOF(err)
		}
		if size > maxRecord {
			return fmt.Errorf("%w: record of %d bytes", filetree.ErrInvalid, size)
		}
		data = slices.Grow(data[:0], int(size))[:size]
		if _, err := io.ReadFull(plain, data); err != nil {
			return wire.NoEOF(err)
		}
		rec, err := decode[record](data)
		switch {
		case err != nil:
			return fmt.Errorf("%w: %w", filetree.ErrInvalid, err)
		case rec.Error != "":
			return rec.failure()
		case rec.End:
			return nil
		}
		if err := handle(rec, len(data)); err != nil {
			return err
		}
	}
}
