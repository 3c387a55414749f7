package task

import "time"

// Record describes one run of a task. Source and target each keep one. The same type is used for
// storage and in the API.
type Record struct {
	Task     string    `cbor:"2,keyasint,omitzero" json:"task"`
	Number   uint64    `cbor:"4,keyasint,omitzero" json:"run"` // the same on both sides
	Share    string    `cbor:"5,keyasint,omitzero" json:"share,omitempty"`
	Pool     string    `cbor:"6,keyasint,omitzero" json:"pool,omitempty"`     // on the target
	Snapshot string    `cbor:"9,keyasint,omitzero" json:"snapshot,omitempty"` // its UTC name; empty when none was needed
	Started  time.Time `cbor:"12,keyasint,omitzero" json:"started_at,omitzero"`
	Ended    time.Time `cbor:"13,keyasint,omitzero" json:"ended_at,omitzero"` // zero while it runs
	AsOf     time.Time `cbor:"41,keyasint,omitzero" json:"as_of,omitzero"`    // source only: time up to which the replica is current

	// Sizes of the send stream before compression.
	EstimateBytes int64 `cbor:"14,keyasint,omitzero" json:"estimate_bytes,omitempty"` // 0: not known
	StreamBytes   int64 `cbor:"15,keyasint,omitzero" json:"sent_bytes"`
	AppliedBytes  int64 `cbor:"16,keyasint,omitzero" json:"done_bytes"`              // by the target
	ResumedBytes  int64 `cbor:"23,keyasint,omitzero" json:"resumed_bytes,omitempty"` // applied by an interrupted run and not resent
	SavedBytes    int64 `cbor:"90,keyasint,omitzero" json:"saved_bytes,omitempty"`   // source only: left out by deltas

	// Network traffic.
	DataBytes    int64 `cbor:"17,keyasint,omitzero" json:"data_bytes"`    // on data connections, compressed
	MetaOutBytes int64 `cbor:"18,keyasint,omitzero" json:"meta_bytes"`    // sent on the control stream
	MetaInBytes  int64 `cbor:"19,keyasint,omitzero" json:"meta_in_bytes"` // received on the control stream

	Together      []string `cbor:"24,keyasint,omitzero" json:"together,omitempty"`       // other tasks that shared the send stream
	LaneKind      string   `cbor:"26,keyasint,omitzero" json:"transport,omitempty"`      // predominant transport: quic or tcp
	Lanes         uint32   `cbor:"27,keyasint,omitzero" json:"lanes,omitempty"`          // peak number of data connections
	LanesReplaced uint32   `cbor:"28,keyasint,omitzero" json:"lanes_replaced,omitempty"` // data connections that failed
	LanesWhy      string   `cbor:"29,keyasint,omitzero" json:"lanes_reason,omitempty"`   // explains the choice of connections
}
