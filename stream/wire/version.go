package wire

import "fmt"

// Protocol returns the protocol versions this program speaks.
func Protocol() Range { return Range{Min: 3, Max: 3} }

// A Range is the protocol versions one side speaks, both ends included.
type Range struct {
	Min uint8 `cbor:"1,keyasint"`
	Max uint8 `cbor:"2,keyasint"`
}

// ProtocolError reports that two appliances have no protocol version in common. Theirs is zero if
// the peer did not announce its range.
type ProtocolError struct{ Ours, Theirs Range }

// Error gives both ranges.
func (e *ProtocolError) Error() string {
	if e.Theirs == (Range{}) {
		return fmt.Sprintf("the peer does not speak protocol %d", e.Ours.Max)
	}
	return fmt.Sprintf("the peer speaks protocol %d to %d, this daemon %d to %d",
		e.Theirs.Min, e.Theirs.Max, e.Ours.Min, e.Ours.Max)
}

// Meets reports whether the ranges overlap.
func (r Range) Meets(o Range) bool { return r.Min <= o.Max && o.Min <= r.Max }
