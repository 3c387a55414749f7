// Package task defines the settings, phases and run records of replication tasks.
package task

import (
	"cmp"
	"strconv"

	"btrmesh/internal/ignore"
)

// Lower limits of the settings.
const (
	MinEverySeconds  = 60
	MinVerifySeconds = 3600
	MinAwaySeconds   = 3600
	MinRate          = 1024 // bytes per second; a slower run would appear stalled
)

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

	// Schedule is a cron expression in the source's time zone. If it is set, the daemon sets
	// EverySeconds to the longest time between two runs.
	Schedule string `cbor:"47,keyasint,omitzero" json:"schedule,omitempty"`
	// KeepSourcePolicy is the source's retention if that has more than a count, such as last=2,daily=7.
	KeepSourcePolicy string `cbor:"48,keyasint,omitzero" json:"keep_source_policy,omitempty"`

	Delta DeltaMode `cbor:"90,keyasint,omitzero" json:"delta,omitempty"`

	// AwaySeconds is how long the target's disk may be unplugged, or its appliance off, without a warning. 0 means not at all.
	AwaySeconds int64 `cbor:"130,keyasint,omitzero" json:"away_seconds,omitempty"`
	// AwayMode is empty unless AwaySeconds is set.
	AwayMode AwayMode `cbor:"135,keyasint,omitzero" json:"away_mode,omitempty"`

	WhenFull WhenFull `cbor:"150,keyasint,omitzero" json:"when_full,omitempty"`
	// KeepAtLeast is the history that Thin leaves, such as 30d or daily=7,monthly=3. Empty means DefaultKeepAtLeast.
	KeepAtLeast string `cbor:"151,keyasint,omitzero" json:"keep_at_least,omitempty"`

	// Ignore has the patterns of the files that a vault leaves out, one per line.
	Ignore       string `cbor:"152,keyasint,omitzero" json:"ignore,omitempty"`
	IgnoreCaches bool   `cbor:"153,keyasint,omitzero" json:"ignore_caches,omitempty"` // directories with a CACHEDIR.TAG
	// IgnoreBindings names the shares that the full paths in Ignore lead to. The daemon sets it with Ignore. Clients treat it as opaque.
	IgnoreBindings string `cbor:"154,keyasint,omitzero" json:"ignore_bindings,omitempty"`
}

// Filter returns the rules for the files that new copies leave out.
func (s Settings) Filter() ignore.Filter {
	return ignore.Filter{Patterns: ignore.Patterns(s.Ignore), Caches: s.IgnoreCaches}
}

// IgnoresFiles reports whether new copies leave files out.
func (s Settings) IgnoresFiles() bool { return !s.Filter().IsZero() }

// WhenFull says what a run does if it does not fit into its place. The zero value means Thin for the default history, and Stop
// for one that the owner has chosen.
type WhenFull string

// The values of WhenFull.
const (
	Stop WhenFull = "stop" // the run fails
	Thin WhenFull = "thin" // the run deletes the oldest snapshots there
)

// DefaultKeepTarget is the history in a place unless the owner has chosen another.
const DefaultKeepTarget = "last=24,hourly=24,daily=14,weekly=8,monthly=6"

// DefaultKeepAtLeast is the history that Thin leaves unless the owner has chosen another.
const DefaultKeepAtLeast = "30d"

// Thins reports whether a run may delete old snapshots in a full place.
func (s Settings) Thins() bool {
	return s.WhenFull == Thin || (s.WhenFull == "" && s.KeepTarget == DefaultKeepTarget)
}

// MinimumHistory returns KeepAtLeast or its default.
func (s Settings) MinimumHistory() string { return cmp.Or(s.KeepAtLeast, DefaultKeepAtLeast) }

// AwayMode says how a share is judged while all its disks are unplugged. With the zero value, it is healthy until one is overdue.
type AwayMode string

// AwayWarn causes a warning as soon as none of the disks of a share is mounted, or their appliance is off.
const AwayWarn AwayMode = "warn"

// MayBeAway reports whether the target is a disk that is unplugged at times.
func (s Settings) MayBeAway() bool { return s.AwaySeconds > 0 }

// MaySleep reports whether the target's appliance may be switched off at times.
func (s Settings) MaySleep() bool { return s.MayBeAway() && s.AwayMode != AwayWarn }

// DeltaMode selects how a task sends rewritten files. The zero value means DeltaAuto.
type DeltaMode string

// The delta modes.
const (
	DeltaAuto DeltaMode = "auto" // only the changed parts, unless the replica may be damaged or has no checksums
	DeltaOff  DeltaMode = "off"  // all written data
)

// OrDefault returns m, or DeltaAuto for the zero value.
func (m DeltaMode) OrDefault() DeltaMode { return cmp.Or(m, DeltaAuto) }

// Valid reports whether m is DeltaAuto or DeltaOff.
func (m DeltaMode) Valid() bool { return m == DeltaAuto || m == DeltaOff }

// SourceRetention returns the retention policy of the source in the syntax of KeepTarget.
func (s Settings) SourceRetention() string {
	return cmp.Or(s.KeepSourcePolicy, strconv.FormatInt(max(s.KeepSource, 1), 10))
}
