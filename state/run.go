package state

import (
	"errors"
	"fmt"
	"maps"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/state/task"
)

// Side is this appliance's role in a run.
type Side uint8

// The sides.
const (
	Send    Side = 1
	Receive Side = 2
)

// String returns "send" or "receive".
func (s Side) String() string { return nameOf("side", uint8(s), "", "send", "receive") }

// Kind is the type of transfer that a run performs.
type Kind uint8

// The kinds of run; 0: not known yet.
const (
	Full        Kind = 1
	Incremental Kind = 2
	Unchanged   Kind = 3 // nothing to send
)

// String returns "full", "incremental", "unchanged", and "" while not known.
func (k Kind) String() string {
	return nameOf("kind", uint8(k), "", "full", "incremental", "unchanged")
}

// nameOf returns names[n], or a label with the number if n is out of range.
func nameOf(what string, n uint8, names ...string) string {
	if int(n) < len(names) {
		return names[n]
	}
	return fmt.Sprint(what, " ", n)
}

// Run is one execution of a task. Source and target store it under the same number. The embedded
// Record appears unchanged in the API; the other fields are internal.
type Run struct {
	task.Record

	Side         Side       `cbor:"1,keyasint,omitzero"`
	Peer         certs.ID   `cbor:"3,keyasint,omitzero"` // the other side
	Kind         Kind       `cbor:"7,keyasint,omitzero"`
	State        RunState   `cbor:"8,keyasint,omitzero"`
	SnapshotUUID btrfs.UUID `cbor:"10,keyasint,omitzero"`
	Parent       btrfs.UUID `cbor:"11,keyasint,omitzero"` // on the source; zero: none

	// Code and Args describe a failure as a CLI error code and the arguments of its message.
	Code string            `cbor:"20,keyasint,omitzero"`
	Args map[string]string `cbor:"40,keyasint,omitzero"`

	Advice hint.List `cbor:"151,keyasint,omitzero"` // the hints that Code and Args do not imply

	// Skipped is set if the run failed to send an earlier snapshot, and the next one sends the current state instead.
	Skipped bool `cbor:"150,keyasint,omitzero"`

	// Only runs recorded by release 999400e have the remaining fields.
	Message    string   `cbor:"21,keyasint,omitzero"` // failure text, in place of Args
	Hints      []string `cbor:"22,keyasint,omitzero"` // commands that accompany Message
	ApartBytes int64    `cbor:"25,keyasint,omitzero"` // stream offset at which the run left a shared send
	WireBytes  int64    `cbor:"42,keyasint,omitzero"` // lane traffic, including overhead and retransmissions
	Chunks     Chunks   `cbor:"31,keyasint,omitzero"`
}

// Chunks counts the chunks of a stream by compression level.
type Chunks struct {
	Raw     int64 `cbor:"1,keyasint,omitzero"`
	Fastest int64 `cbor:"2,keyasint,omitzero"`
	Default int64 `cbor:"3,keyasint,omitzero"`
}

// Longer texts are truncated, so that every failure can be stored.
const (
	maxArgText  = 2048 // bytes
	maxLanesWhy = 512  // bytes
)

func (r Run) key() []byte { return runKey(r.Side, r.Peer, r.Task, r.Number) }

func (r Run) check() error {
	switch {
	case r.Side != Send && r.Side != Receive:
		return fmt.Errorf("unknown %v", r.Side)
	case r.Side == Receive && r.Peer.IsZero():
		return fmt.Errorf("incoming run has no peer")
	case !r.State.valid():
		return fmt.Errorf("unknown %v", r.State)
	}
	return CheckTask(r.Task)
}

// clipped returns r with its texts truncated for storage.
func (r Run) clipped() Run {
	r.LanesWhy = clip(r.LanesWhy, maxLanesWhy)
	r.Args = maps.Clone(r.Args)
	for name, value := range r.Args {
		r.Args[name] = clip(value, maxArgText)
	}
	return r
}

// clip truncates s at a rune boundary to at most limit bytes, including an ellipsis.
func clip(s string, limit int) string {
	const mark = "…"
	if len(s) <= limit {
		return s
	}
	return strings.ToValidUTF8(s[:limit-len(mark)], "") + mark
}

// Run returns a run and whether it exists. It uses peer only on the receiving side.
func (tx *Tx) Run(side Side, peer certs.ID, name string, number uint64) (Run, bool, error) {
	return get[Run](tx, runKey(side, peer, name, number))
}

// PutRun adds or replaces a run, identified by side, task, number and, for incoming runs, peer. It
// truncates long texts. The caller must validate the transition to r.State.
func (tx *Tx) PutRun(r Run) error {
	if err := r.check(); err != nil {
		return fmt.Errorf("put run %d of %q: %w", r.Number, r.Task, err)
	}
	if r.Side == Send {
		tx.noteTask(r.Task)
	}
	key := r.key()
	if err := tx.put(r.clipped(), kindRun, key[1:]); err != nil {
		return err
	}
	if r.State.Final() {
		return tx.drop(keyOf(kindOpenRun, key[1:]))
	}
	return tx.set(keyOf(kindOpenRun, key[1:]), nil)
}

// OpenRuns returns the unfinished runs, ordered by side, peer, task and number. It does not read
// finished runs. See [Tx] for corrupt entries.
func (tx *Tx) OpenRuns() (open []Run, err error) {
	for _, key := range tx.keys([]byte{kindOpenRun}) {
		r, found, readErr := get[Run](tx, keyOf(kindRun, key[1:]))
		err = errors.Join(err, readErr)
		if found {
			open = append(open, r)
		}
	}
	return open, err
}
