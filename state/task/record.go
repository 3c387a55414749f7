package task

import "time"

// Record is what is written down of one run of a task, by each of its two appliances. It
// is stored and shown in this one form.
type Record struct {
	Task     string    `cbor:"2,keyasint,omitzero" json:"task"`
	Number   uint64    `cbor:"4,keyasint,omitzero" json:"run"` // the same on both sides
	Share    string    `cbor:"5,keyasint,omitzero" json:"share,omitempty"`
	Pool     string    `cbor:"6,keyasint,omitzero" json:"pool,omitempty"`     // on the target
	Snapshot string    `cbor:"9,keyasint,omitzero" json:"snapshot,omitempty"` // its UTC name; empty when none was needed
	Started  time.Time `cbor:"12,keyasint,omitzero" json:"started_at,omitzero"`
	Ended    time.Time `cbor:"13,keyasint,omitzero" json:"ended_at,omitzero"` // zero while it runs
	AsOf     time.Time `cbor:"41,keyasint,omitzero" json:"as_of,omitzero"`    // on the source: the target has all that the share held then

	// Of the send stream, before compression.
	EstimateBytes int64 `cbor:"14,keyasint,omitzero" json:"estimate_bytes,omitempty"` // 0: not known
	StreamBytes   int64 `cbor:"15,keyasint,omitzero" json:"sent_bytes"`
	AppliedBytes  int64 `cbor:"16,keyasint,omitzero" json:"done_bytes"`              // by the target
	ResumedBytes  int64 `cbor:"23,keyasint,omitzero" json:"resumed_bytes,omitempty"` // applied by a run that was cut, and not sent again

	// On the line.
	DataBytes    int64 `cbor:"17,keyasint,omitzero" json:"data_bytes"`    // on data lanes, compressed
	MetaOutBytes int64 `cbor:"18,keyasint,omitzero" json:"meta_bytes"`    // on the meta stream, away from who tells
	MetaInBytes  int64 `cbor:"19,keyasint,omitzero" json:"meta_in_bytes"` // and to there

	Together      []string `cbor:"24,keyasint,omitzero" json:"together,omitempty"`       // tasks whose runs sent the same stream with this one
	LaneKind      string   `cbor:"26,keyasint,omitzero" json:"transport,omitempty"`      // quic or tcp, of most of the lanes
	Lanes         uint32   `cbor:"27,keyasint,omitzero" json:"lanes,omitempty"`          // the most at once
	LanesReplaced uint32   `cbor:"28,keyasint,omitzero" json:"lanes_replaced,omitempty"` // that broke down
	LanesWhy      string   `cbor:"29,keyasint,omitzero" json:"lanes_reason,omitempty"`   // why these, for a person
}
