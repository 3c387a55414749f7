package certs

import (
	"fmt"
	"io"
	"log/slog"
)

const redacted = "(secret)"

// Secret is the part of an invite known only to the inviter and the joiner. It appears
// as "(secret)" when printed, logged or encoded as JSON. However, fmt reveals a Secret
// that is stored in an unexported field.
type Secret [16]byte

// ProofKey is derived from a [Secret], and the inviter stores it in the secret's place.
// It is sufficient to redeem the invite, so it is equally sensitive and is erased when
// the invite ends.
type ProofKey [32]byte

// Format implements [fmt.Formatter], for all verbs but %T and %p.
func (Secret) Format(s fmt.State, _ rune) { _, _ = io.WriteString(s, redacted) }

// LogValue implements [slog.LogValuer].
func (Secret) LogValue() slog.Value { return slog.StringValue(redacted) }

// MarshalText implements [encoding.TextMarshaler]. It returns a redacted placeholder.
func (Secret) MarshalText() ([]byte, error) { return []byte(redacted), nil }

// Format implements [fmt.Formatter], for all verbs but %T and %p.
func (ProofKey) Format(s fmt.State, _ rune) { _, _ = io.WriteString(s, redacted) }

// LogValue implements [slog.LogValuer].
func (ProofKey) LogValue() slog.Value { return slog.StringValue(redacted) }

// MarshalText implements [encoding.TextMarshaler]. It returns a redacted placeholder.
// CBOR encoding stores the real bytes.
func (ProofKey) MarshalText() ([]byte, error) { return []byte(redacted), nil }
