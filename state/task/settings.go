// Package task defines the settings, phases and run records of replication tasks.
package task

// Settings are the options that the operator sets when adding or editing a task. The same type is
// used for storage and in the API, where an edit is a JSON merge patch. The daemon validates
// settings before storing them.
type Settings struct {
	EverySeconds int64  `cbor:"8,keyasint,omitzero" json:"every_seconds"`          // >= 60
	KeepSource   int64  `cbor:"11,keyasint,omitzero" json:"keep_source,omitempty"` // newest snapshots kept on the source
	KeepTarget   string `cbor:"12,keyasint,omitzero" json:"keep_target,omitempty"` // target retention, such as last=24,daily=7

	LimitBytesPerSecond   int64  `cbor:"24,keyasint,omitzero" json:"limit_bytes_per_second,omitempty"`   // on the wire; 0: none
	Window                string `cbor:"25,keyasint,omitzero" json:"window,omitempty"`                   // 22:00-06:00, by the source's clock; empty: any time
	OutsideBytesPerSecond int64  `cbor:"26,keyasint,omitzero" json:"outside_bytes_per_second,omitempty"` // limit outside Window; 0 pauses the task

	VerifyEverySeconds int64 `cbor:"41,keyasint,omitzero" json:"verify_every_seconds,omitempty"` // how often the target compares the replica; 0: never
}
