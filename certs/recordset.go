package certs

import (
	"crypto/sha256"
	"errors"
	"maps"
	"slices"
)

// RecordSet is a set of verified records of one mesh. Its contents do not depend on
// arrival order unless a size limit is reached. It holds only the latest description of
// each appliance.
//
// A key is known if it is the founder's or was admitted by a known key, even a revoked
// one. Records from unknown issuers wait in a small buffer until an admission makes the
// issuer known. Until then they are not counted, returned or forwarded. When the buffer
// is full the oldest records are dropped; peers that hold them will send them again.
//
// Read-only methods may be called concurrently. Add and AddBytes need exclusive access.
type RecordSet struct {
	mesh    MeshID
	founder ID
	records map[RecordHash]Record
	sorted  []RecordHash
	newest  map[ID]RecordHash // the description of each appliance
	known   map[ID]bool
	usage   map[ID]usage
	bytes   int
	waiting []Record // records from unknown issuers, oldest first
}

// NewRecordSet returns an empty set for mesh. If mesh is zero, the set adopts the mesh
// of the first genesis record added to it.
func NewRecordSet(mesh MeshID) *RecordSet {
	return &RecordSet{
		mesh:    mesh,
		records: map[RecordHash]Record{},
		newest:  map[ID]RecordHash{},
		known:   map[ID]bool{},
		usage:   map[ID]usage{},
	}
}

// Clone returns an independent copy of the set.
func (s *RecordSet) Clone() *RecordSet {
	c := *s
	c.records, c.newest = maps.Clone(s.records), maps.Clone(s.newest)
	c.known, c.usage = maps.Clone(s.known), maps.Clone(s.usage)
	c.sorted, c.waiting = slices.Clone(s.sorted), slices.Clone(s.waiting)
	return &c
}

// Mesh returns the ID of the set's mesh, or zero if it has none yet.
func (s *RecordSet) Mesh() MeshID { return s.mesh }

// Founder returns the founder of the mesh, or zero if the set has no genesis record.
func (s *RecordSet) Founder() ID { return s.founder }

// Len returns the number of records in the set.
func (s *RecordSet) Len() int { return len(s.sorted) }

// Size returns the total size of the records in bytes.
func (s *RecordSet) Size() int { return s.bytes }

// Knows reports whether id is the founder or was ever admitted by a known key, even if
// it has since been removed.
func (s *RecordSet) Knows(id ID) bool { return s.known[id] }

// Has reports whether the record is in the set.
func (s *RecordSet) Has(hash RecordHash) bool {
	_, ok := s.records[hash]
	return ok
}

// HasBytes reports whether the set has a record with the same payload as raw. It does
// not compare or verify signatures.
func (s *RecordSet) HasBytes(raw []byte) bool {
	e, err := openEnvelope(raw)
	return err == nil && s.Has(e.hash())
}

// Get returns the record with the given hash and reports whether it is in the set.
func (s *RecordSet) Get(hash RecordHash) (Record, bool) {
	r, ok := s.records[hash]
	return r, ok
}

// Hashes returns the hashes of all records in a new, sorted slice.
func (s *RecordSet) Hashes() []RecordHash { return slices.Clone(s.sorted) }

// Digest is the same for two sets exactly if they hold the same records:
// SHA-256("btrmesh/records/v1\0" ‖ hashes, ascending).
func (s *RecordSet) Digest() [32]byte {
	h := sha256.New()
	h.Write([]byte("btrmesh/records/v1\x00"))
	for i := range s.sorted {
		h.Write(s.sorted[i][:])
	}
	return [32]byte(h.Sum(nil))
}

// Missing returns the hashes in theirs that are not in the set, preserving their order.
func (s *RecordSet) Missing(theirs []RecordHash) []RecordHash {
	var missing []RecordHash
	for _, h := range theirs {
		if !s.Has(h) {
			missing = append(missing, h)
		}
	}
	return missing
}

// All returns the records in an order suitable for sending: each record follows those
// that make its issuer known, and descriptions come last.
func (s *RecordSet) All() []Record { return s.Without(nil) }

// Without returns the records whose hashes are not in theirs, in the same order as All.
func (s *RecordSet) Without(theirs []RecordHash) []Record {
	skip := make(map[RecordHash]bool, len(theirs))
	for _, h := range theirs {
		skip[h] = true
	}
	all := make([]Record, 0, len(s.sorted))
	for _, r := range s.inOrder() {
		if !skip[r.hash] {
			all = append(all, r)
		}
	}
	return all
}

// AddBytes is like [RecordSet.Add] but first parses and verifies encoded records.
// Records already in the set are not verified again. Invalid records are skipped, and
// their errors are joined into err.
func (s *RecordSet) AddBytes(raws ...[]byte) (added []Record, err error) {
	records := make([]Record, 0, len(raws))
	var bad []error
	for _, raw := range raws {
		if s.HasBytes(raw) {
			continue
		}
		r, err := ParseRecord(raw)
		if err != nil {
			bad = append(bad, err)
			continue
		}
		records = append(records, r)
	}
	added, err = s.Add(records...)
	return added, errors.Join(errors.Join(bad...), err)
}
