package state

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/fxamacker/cbor/v2"

	"btrmesh/certs"
)

// Mirrors and backups share a format: fileMagic, the SHA-256 of the rest, and a CBOR array of byte
// strings. Each string is an encoded entry or, in older files, a raw membership record. One entry is the schema number.
const (
	fileMagic    = "btrmesh members 2\n"
	maxFileBytes = 5 << 20 // bytes; certs accepts up to 4 MiB of records
)

// entry is one key of the store with its value.
type entry struct {
	Key   []byte `cbor:"1,keyasint"`
	Value []byte `cbor:"2,keyasint"`
}

// pack encodes values, indexed by store key, as a mirror file.
func (c codec) pack(values map[string][]byte) ([]byte, error) {
	var items [][]byte
	for _, key := range slices.Sorted(maps.Keys(values)) {
		item, err := c.enc.Marshal(entry{[]byte(key), values[key]})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", keyName([]byte(key)), err)
		}
		items = append(items, item)
	}
	body, err := c.enc.Marshal(items)
	if err != nil {
		return nil, err
	}
	if size := len(fileMagic) + sha256.Size + len(body); size > maxFileBytes {
		return nil, fmt.Errorf("%d bytes, the limit is %d", size, maxFileBytes)
	}
	sum := sha256.Sum256(body)
	return slices.Concat([]byte(fileMagic), sum[:], body), nil
}

// unpack decodes a mirror file into values indexed by store key. It skips entries that do not
// decode: the checksum is valid, so a newer release wrote them.
func (c codec) unpack(text []byte) (map[string][]byte, error) {
	rest, ok := cutMagic(text)
	if !ok || len(rest) < sha256.Size || len(text) > maxFileBytes {
		return nil, errors.New("not a btrmesh state file")
	}
	sum, body := rest[:sha256.Size], rest[sha256.Size:]
	if have := sha256.Sum256(body); !bytes.Equal(have[:], sum) {
		return nil, errChecksum
	}
	var items [][]byte
	if err := cbor.Unmarshal(body, &items); err != nil {
		return nil, err
	}
	values := map[string][]byte{}
	for _, item := range items {
		if e, err := c.unpackEntry(item); err == nil {
			values[string(e.Key)] = e.Value
		}
	}
	return values, nil
}

func (c codec) unpackEntry(item []byte) (e entry, err error) {
	if cbor.Unmarshal(item, &e) == nil {
		return e, c.check(e.Key, e.Value)
	}
	r, err := certs.ParseRecord(item)
	if err != nil {
		return e, err
	}
	hash := r.Hash()
	value, err := c.encode(Record{Hash: hash, Raw: item})
	return entry{keyOf(kindRecord, hash[:]), value}, err
}
