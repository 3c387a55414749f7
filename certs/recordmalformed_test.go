package certs

import (
	"bytes"
	"strings"
	"testing"

	"github.com/fxamacker/cbor/v2"
)

// payload returns a valid description of appliance a for tests to corrupt.
func (fx *fixture) payload() map[any]any {
	key := fx.key("a").PublicKey()
	mesh := fx.mesh()
	return map[any]any{
		1: 1, 2: 4, 3: mesh[:], 4: []byte(key), 5: 1000,
		16: 1, 17: "a", 21: 0, 22: 1, 23: make([]byte, 16), 24: 0,
	}
}

// signedRaw signs payload with the key of appliance a, without validating it.
func (fx *fixture) signedRaw(payload []byte, more ...[]byte) []byte {
	fx.tb.Helper()
	sig := fx.key("a").Sign(signedMessage(fx.mesh(), payload))
	return fx.encoded(append([][]byte{payload, sig}, more...))
}

func (fx *fixture) encoded(v any) []byte {
	fx.tb.Helper()
	b, err := encodeRecord(v)
	if err != nil {
		fx.tb.Fatal(err)
	}
	return b
}

// with applies changes to the sample payload and signs it. A nil value deletes the key.
func (fx *fixture) with(changes map[any]any) []byte {
	fx.tb.Helper()
	p := fx.payload()
	for k, v := range changes {
		p[k] = v
		if v == nil {
			delete(p, k)
		}
	}
	return fx.signedRaw(fx.encoded(p))
}

func TestParseRecord_Malformed(t *testing.T) {
	fx := newFixture(t)
	mesh, key := fx.mesh(), []byte(fx.key("a").PublicKey())
	subject := fx.id("b")
	good := fx.encoded(fx.payload())
	for _, c := range []struct {
		name string
		raw  []byte
		want string
	}{
		{"nothing", nil, "EOF"},
		{"a number", []byte{0x01}, "cannot unmarshal"},
		{"an empty array", []byte{0x80}, "0 parts"},
		{"one part", fx.encoded([][]byte{good}), "1 parts"},
		{"four parts", fx.signedRaw(good, make([]byte, 64), make([]byte, 64)), "4 parts"},
		{"trailing data", append(fx.signedRaw(good), 0), "extraneous"},
		{"too large", fx.with(map[any]any{99: make([]byte, 1024)}), "the maximum is 1024"},
		{"a length beyond the input", []byte{0x82, 0x5b, 0x7f, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff}, "EOF"},
		{"an indefinite-length array", append([]byte{0x9f}, append(fx.signedRaw(good)[1:], 0xff)...), "indefinite"},
		{"a long form of a length", append([]byte{0x98, 2}, fx.signedRaw(good)[1:]...), "canonical"},
		{"a tag", append([]byte{0xc1}, fx.signedRaw(good)...), "tag"},
		{"a short signature", fx.encoded([][]byte{good, make([]byte, 63)}), "signature of 63"},
		{"a wrong signature", fx.encoded([][]byte{good, make([]byte, 64)}), "does not verify"},
		{"an unexpected consent", fx.signedRaw(good, make([]byte, 64)), "unexpected consent"},
		{"an empty payload", fx.signedRaw(nil), "EOF"},
		{"a payload that is not a map", fx.signedRaw([]byte{0x80}), "cannot unmarshal"},
		{"keys out of order", fx.signedRaw(swapped(good)), "canonical"},
		{"a key twice", fx.signedRaw(doubled(good)), "duplicate"},
		{"a text as key", fx.with(map[any]any{"x": 1}), "cannot unmarshal"},
		{"a negative key", fx.with(map[any]any{-1: 1}), "cannot unmarshal"},
		{"a short float", fx.signedRaw(append([]byte{good[0] + 1},
			append(bytes.Clone(good[1:]), 0x18, 99, 0xf9, 0x3c, 0x00)...)), "canonical"},
		{"deep nesting", fx.signedRaw(append([]byte{good[0] + 1},
			append(bytes.Clone(good[1:]), append([]byte{0x18, 99}, bytes.Repeat([]byte{0x81}, 40)...)...)...)), "nested"},
		{"version 2", fx.with(map[any]any{1: 2}), "unknown version 2"},
		{"no version", fx.with(map[any]any{1: nil}), "unknown version 0"},
		{"kind 0", fx.with(map[any]any{2: 0}), "no kind"},
		{"kind 256", fx.with(map[any]any{2: 256}), "cannot unmarshal"},
		{"a short mesh", fx.with(map[any]any{3: mesh[:31]}), "31 bytes"},
		{"no mesh", fx.with(map[any]any{3: nil}), "describe record has invalid mesh ID"},
		{
			"a genesis of a mesh", fx.with(map[any]any{2: 1, 16: "a", 17: make([]byte, 32)}),
			"genesis record has invalid mesh ID",
		},
		{"a short key", fx.with(map[any]any{4: key[:31]}), "31 bytes"},
		{"a long key", fx.with(map[any]any{4: append(bytes.Clone(key), 0)}), "33 bytes"},
		{"a zero key", fx.with(map[any]any{4: make([]byte, 32)}), "no issuer"},
		{"another's key", fx.with(map[any]any{4: []byte(fx.key("b").PublicKey())}), "does not verify"},
		{"another mesh's signature", fx.with(map[any]any{3: bytes.Repeat([]byte{1}, 32)}), "does not verify"},
		{"a negative time", fx.with(map[any]any{5: -1}), "out of range"},
		{"a time after 9999", fx.with(map[any]any{5: int64(maxTime + 1)}), "out of range"},
		{"a cosigner in a description", fx.with(map[any]any{6: key}), "cosigner"},
		{
			"an admit without cosigner", fx.with(map[any]any{2: 2, 16: "b", 17: make([]byte, 5), 18: make([]byte, 16)}),
			"cosigner",
		},
		{"a name of another type", fx.with(map[any]any{17: 1}), "cannot unmarshal"},
		{"a name out of bounds", fx.with(map[any]any{17: "\x1b[2J"}), "check name"},
		{"a name that is not UTF-8", fx.with(map[any]any{17: cbor.RawMessage{0x61, 0xff}}), "UTF-8"},
		{"an address out of bounds", fx.with(map[any]any{18: []string{"nowhere"}}), "not host:port"},
		{"65 addresses", fx.with(map[any]any{18: strings.Fields(strings.Repeat("a:1 ", 65))}), "exceeded"},
		{"a short instance", fx.with(map[any]any{23: make([]byte, 15)}), "15 bytes"},
		{"a revocation without subject", fx.with(map[any]any{2: 3, 16: make([]byte, 32), 17: 2}), "no subject"},
		{"a revocation without reason", fx.with(map[any]any{2: 3, 16: subject[:], 17: 0}), "no reason"},
		{"leaving for another", fx.with(map[any]any{2: 3, 16: subject[:], 17: 1}), "cannot leave on behalf"},
		{"keeps out of order", fx.with(map[any]any{
			2: 3, 16: subject[:], 17: 2,
			18: [][]byte{bytes.Repeat([]byte{2}, 32), make([]byte, 32)},
		}), "not sorted"},
		{"a short keep", fx.with(map[any]any{2: 3, 16: subject[:], 17: 2, 18: [][]byte{make([]byte, 31)}}), "31 bytes"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := ParseRecord(c.raw)
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%v, want %q in it", err, c.want)
			}
		})
	}
	if _, err := ParseRecord(fx.signedRaw(good)); err != nil {
		t.Errorf("the unmodified record is invalid: %v", err)
	}
}

// swapped exchanges the first two entries of a map with one-byte keys and values.
func swapped(payload []byte) []byte {
	b := bytes.Clone(payload)
	b[1], b[2], b[3], b[4] = b[3], b[4], b[1], b[2]
	return b
}

// doubled repeats the first entry of a map with one-byte keys and values.
func doubled(payload []byte) []byte {
	b := append([]byte{payload[0] + 1}, payload[1:3]...)
	return append(b, payload[1:]...)
}

func TestParseRecord_PreservesUnknownKindsAndFields(t *testing.T) {
	fx := newFixture(t)
	for name, raw := range map[string][]byte{
		"field": fx.with(map[any]any{99: map[any]any{1: "x", "y": []any{true, nil, -5}}}),
		"kind":  fx.with(map[any]any{2: 200, 17: 5}),
	} {
		r, err := ParseRecord(raw)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		s := fx.set(r)
		if got, ok := s.Get(r.Hash()); !ok || !bytes.Equal(got.Bytes(), raw) {
			t.Errorf("%s: not kept as it is", name)
		}
		if n := len(Fold(s, nil).Members); n != 1 {
			t.Errorf("%s: %d members", name, n)
		}
	}
}

func TestParseRecord_UnknownKindRequiresConsent(t *testing.T) {
	fx := newFixture(t)
	p := fx.payload()
	p[2], p[6] = 200, []byte(fx.key("b").PublicKey())
	payload := fx.encoded(p)
	if _, err := ParseRecord(fx.signedRaw(payload)); err == nil {
		t.Error("accepted without consent")
	}
	consent := fx.key("b").Sign(consentMessage(fx.mesh(), envelope{payload: payload}.hash()))
	if _, err := ParseRecord(fx.signedRaw(payload, consent)); err != nil {
		t.Error(err)
	}
}

func FuzzParseRecord(f *testing.F) {
	fx := newFixture(f)
	for _, r := range fx.samples() {
		f.Add(r.Bytes())
	}
	f.Add(fx.with(map[any]any{99: "unknown"}))
	f.Fuzz(func(t *testing.T, raw []byte) {
		r, err := ParseRecord(raw)
		if err != nil {
			return
		}
		if !bytes.Equal(r.Bytes(), raw) || r.Kind() == 0 || r.Issuer().IsZero() || r.Size() > maxRecordSize {
			t.Errorf("%v from %x", r, raw)
		}
	})
}

// FuzzDecodeBody skips the signature check, which fuzzed input would never pass.
func FuzzDecodeBody(f *testing.F) {
	for _, r := range newFixture(f).samples() {
		e, err := openEnvelope(r.Bytes())
		if err != nil {
			f.Fatal(err)
		}
		f.Add(e.payload)
	}
	f.Fuzz(func(t *testing.T, payload []byte) {
		h, err := envelope{payload: payload}.decodeHeader()
		if err != nil {
			return
		}
		body, err := decodeBody(h, IDOf(h.Issuer[:]), payload)
		if d, ok := body.(Description); err == nil && ok && d.check() != nil {
			t.Errorf("description %+v", d)
		}
	})
}
