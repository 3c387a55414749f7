package state

import (
	"fmt"

	"github.com/fxamacker/cbor/v2"

	"btrmesh/internal/cbortime"
)

// valueVersion is the first byte of each value. A CBOR map with integer keys follows (RFC 8949,
// core deterministic). Zero fields are omitted, unknown fields are ignored, and field numbers are
// never reused. Times are RFC 3339 text in UTC with nanoseconds.
const valueVersion = 1

// maxValue bounds a value, version included. It stays below Badger's
// ValueThreshold, so that the value log is not used.
const maxValue = 32 << 10

// codec turns values into bytes and back. It is safe for concurrent use.
type codec struct {
	enc cbor.EncMode
	dec cbor.DecMode

	cache *taskCache
}

func newCodec() (codec, error) {
	encoding := cbor.CoreDetEncOptions()
	encoding.Time = cbor.TimeRFC3339NanoUTC
	enc, err := encoding.EncMode()
	if err != nil {
		return codec{}, fmt.Errorf("prepare encoder: %w", err)
	}
	dec, err := cbor.DecOptions{
		DupMapKey:        cbor.DupMapKeyEnforcedAPF,
		IndefLength:      cbor.IndefLengthForbidden,
		MaxNestedLevels:  8,
		MaxArrayElements: 1024,
		MaxMapPairs:      4096,                   // overridesV2 has one for each task
		UTF8:             cbor.UTF8DecodeInvalid, // share names need not be valid UTF-8
	}.DecMode()
	if err != nil {
		return codec{}, fmt.Errorf("prepare decoder: %w", err)
	}
	return codec{enc: enc, dec: dec, cache: &taskCache{byKey: map[string]*decodedTask{}}}, nil
}

func (c codec) encode(v any) ([]byte, error) {
	stored, err := packValue(v)
	if err != nil {
		return nil, err
	}
	body, err := c.enc.Marshal(stored)
	if err != nil {
		return nil, err
	}
	if len(body) >= maxValue {
		return nil, fmt.Errorf("%d bytes, the limit is %d", len(body)+1, maxValue)
	}
	return append([]byte{valueVersion}, body...), nil
}

// decode reads value into the struct v points to.
func (c codec) decode(value []byte, v any) error {
	switch {
	case len(value) == 0:
		return fmt.Errorf("empty value")
	case len(value) > maxValue:
		return fmt.Errorf("%d bytes, the limit is %d", len(value), maxValue)
	case value[0] != valueVersion:
		return fmt.Errorf("value version %d, this release supports %d", value[0], valueVersion)
	}
	if err := c.dec.Unmarshal(value[1:], v); err != nil {
		return err
	}
	if err := cbortime.Check(v); err != nil {
		return err
	}
	return unpackValue(v)
}
