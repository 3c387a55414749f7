package wire

import (
	"errors"
	"unicode/utf8"
)

// RefusalCode identifies why a peer refused a request. It is either a CLI error code or specific to
// the protocol. Newer peers may send codes that are not listed here.
type RefusalCode string

// The refusal codes.
const (
	Internal         RefusalCode = "internal"
	NotGranted       RefusalCode = "not_granted"
	PoolNotFound     RefusalCode = "pool_not_found"
	ServiceOff       RefusalCode = "service_off"
	NoSpace          RefusalCode = "no_space"
	QuotaExceeded    RefusalCode = "quota_exceeded"
	ReplicaModified  RefusalCode = "replica_modified"
	Busy             RefusalCode = "busy"
	BadStream        RefusalCode = "bad_stream"
	Cancelled        RefusalCode = "cancelled"
	ProtocolMismatch RefusalCode = "protocol_mismatch"
	ReplicaPromoted  RefusalCode = "replica_promoted"
	NoParent         RefusalCode = "no_parent"
	IO               RefusalCode = "io"
	ShuttingDown     RefusalCode = "shutting_down"
	NotMember        RefusalCode = "peer_removed"
	InviteUnknown    RefusalCode = "invite_unknown"
	InviteExpired    RefusalCode = "invite_expired"
	InviteUsed       RefusalCode = "invite_used"
	BadProof         RefusalCode = "bad_proof"
	OtherMesh        RefusalCode = "other_mesh"
	NameTaken        RefusalCode = "name_taken"
	UnknownQuery     RefusalCode = "unknown_query"
	ClonedIdentity   RefusalCode = "cloned_identity"
	Paused           RefusalCode = "paused"
	SnapshotUnknown  RefusalCode = "snapshot_not_found"
	PoolAbsent       RefusalCode = "pool_absent" // it is not mounted, or cannot be used
)

// String returns the code as it is.
func (c RefusalCode) String() string { return string(c) }

// Limits on text sent to peers. The sender truncates longer text.
const (
	MaxText = 1024 // bytes of Refusal.Text
	maxArg  = 512  // bytes of one argument
	maxArgs = 16
	MaxWhy  = 500 // of the reason a connection is closed with
)

// Refusal is a peer's rejection of an offer, an active run, a query or an invite. The zero value is
// invalid. The receiver builds the message from Code and Args, and uses Text for codes without a
// message. All three are untrusted: print them quoted or escaped.
type Refusal struct { //nolint:errname // a message first, and an error as the peer's answer
	Code RefusalCode       `cbor:"1,keyasint"`
	Text string            `cbor:"2,keyasint,omitempty"`
	Args map[string]string `cbor:"3,keyasint,omitempty"`
}

// Error returns the code and the peer's text, marked as remote.
func (r *Refusal) Error() string {
	if r.Text == "" {
		return r.Code.String() + " (remote)"
	}
	return r.Code.String() + ": " + r.Text + " (remote)"
}

// Is reports whether target is a *Refusal with the same code.
func (r *Refusal) Is(target error) bool {
	t, ok := target.(*Refusal)
	return ok && t.Code == r.Code
}

// RefusalOf converts a handler's error for the wire. An error other than a *Refusal becomes
// Internal with the error's text.
func RefusalOf(err error) Refusal {
	if r, ok := errors.AsType[*Refusal](err); ok {
		return r.Bounded()
	}
	return Refusal{Code: Internal, Text: err.Error()}.Bounded()
}

// Bounded returns r with its text and arguments truncated to the protocol limits.
func (r Refusal) Bounded() Refusal {
	r.Text = Clip(r.Text, MaxText)
	args := make(map[string]string, len(r.Args))
	for name, value := range r.Args {
		if len(args) < maxArgs {
			args[Clip(name, maxName)] = Clip(value, maxArg)
		}
	}
	r.Args = args
	return r
}

// Clip truncates s to at most limit bytes at a rune boundary. It replaces invalid UTF-8, which the
// peer's decoder would reject.
func Clip(s string, limit int) string {
	out := make([]byte, 0, min(len(s), limit))
	for _, r := range s {
		if len(out)+utf8.RuneLen(r) > limit {
			break
		}
		out = utf8.AppendRune(out, r)
	}
	return string(out)
}
