package wire

import "fmt"

// Protocol returns the protocol versions this program speaks.
func Protocol() Range { return Range{Min: 3, Max: 3} }

// A Range is the protocol versions one side speaks, both ends included.
type Range struct {
	Min uint8 `cbor:"1,keyasint"`
	Max uint8 `cbor:"2,keyasint"`
}

// The oldest release that can be a member. Its predecessors announce the same protocol, but lack messages that this program needs.
const (
	oldestMajor = 1
	oldestMinor = 3
)

// IsTooOld reports whether the version of a program names a release that cannot be a member.
func IsTooOld(version string) bool { return IsBefore(version, oldestMajor, oldestMinor) }

// IsBefore reports whether the version of a program names a release before major.minor. It ignores all that follows the minor
// number. A version that does not begin with MAJOR.MINOR belongs to a development build, which is before no release.
func IsBefore(version string, major, minor uint) bool {
	var itsMajor, itsMinor uint
	if _, err := fmt.Sscanf(version, "%d.%d", &itsMajor, &itsMinor); err != nil {
		return false
	}
	return itsMajor < major || (itsMajor == major && itsMinor < minor)
}

// CheckPeer returns a *ProtocolError unless a program that speaks r can work with a peer that has announced theirs and version.
func (r Range) CheckPeer(theirs Range, version string) error {
	if theirs.Meets(r) && !IsTooOld(version) {
		return nil
	}
	return &ProtocolError{Ours: r, Theirs: theirs, Version: Clip(version, maxVersion)}
}

// ProtocolError reports that two appliances have no protocol version in common, or that the peer is too old. Theirs and Version
// are zero if the peer did not announce them.
type ProtocolError struct {
	Ours, Theirs Range
	Version      string // of the peer's program
}

// Error gives the peer's version if that is too old, and otherwise both ranges.
func (e *ProtocolError) Error() string {
	if IsTooOld(e.Version) {
		return fmt.Sprintf("the peer runs btrmesh %s, this daemon needs %d.%d.0 or later", e.Version, oldestMajor, oldestMinor)
	}
	if e.Theirs == (Range{}) {
		return fmt.Sprintf("the peer does not speak protocol %d", e.Ours.Max)
	}
	return fmt.Sprintf("the peer speaks protocol %d to %d, this daemon %d to %d",
		e.Theirs.Min, e.Theirs.Max, e.Ours.Min, e.Ours.Max)
}

// Meets reports whether the ranges overlap.
func (r Range) Meets(o Range) bool { return r.Min <= o.Max && o.Min <= r.Max }
