package state

import (
	"errors"
	"fmt"
	"maps"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/state/task"
)

// Side is the side of a run this appliance is on.
type Side uint8

// The sides.
const (
	Send    Side = 1
	Receive Side = 2
)

// String returns "send" or "receive".
func (s Side) String() string { return nameOf("side", uint8(s), "", "send", "receive") }

// Kind is what a run sends.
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

// nameOf is the name of a number among those there are, or says that it has none.
func nameOf(what string, n uint8, names ...string) string {
	if int(n) < len(names) {
		return names[n]
	}
	return fmt.Sprint(what, " ", n)
}

// Run is one execution of a task, under the same number on both sides: what is shown of it
// as it is, and what only this appliance has a use for.
type Run struct {
	task.Record

	Side         Side       `cbor:"1,keyasint,omitzero"`
	Peer         certs.ID   `cbor:"3,keyasint,omitzero"` // the other side
	Kind         Kind       `cbor:"7,keyasint,omitzero"`
	State        RunState   `cbor:"8,keyasint,omitzero"`
	SnapshotUUID btrfs.UUID `cbor:"10,keyasint,omitzero"`
	Parent       btrfs.UUID `cbor:"11,keyasint,omitzero"` // on the source; zero: none

	// Why it did not succeed: the code of an error of the command line, and what its
	// words are made of.
	Code string            `cbor:"20,keyasint,omitzero"`
	Args map[string]string `cbor:"40,keyasint,omitzero"`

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

// Texts of a run that are longer are cut: a failure must be storable, whatever
// it has to say.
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
		return fmt.Errorf("received from no peer")
	case !r.State.valid():
		return fmt.Errorf("unknown %v", r.State)
	}
	return CheckTask(r.Task)
}

// clipped returns r with its texts cut to what is stored.
func (r Run) clipped() Run {
	r.LanesWhy = clip(r.LanesWhy, maxLanesWhy)
	r.Args = maps.Clone(r.Args)
	for name, value := range r.Args {
		r.Args[name] = clip(value, maxArgText)
	}
	return r
}

// clip cuts s to limit bytes, the mark of the cut included, not inside a rune.
func clip(s string, limit int) string {
	const mark = "…"
	if len(s) <= limit {
		return s
	}
	return strings.ToValidUTF8(s[:limit-len(mark)], "") + mark
}

// Run returns a run, false if there is none. peer is looked at on the receiving
// side only.
func (tx *Tx) Run(side Side, peer certs.ID, name string, number uint64) (Run, bool, error) {
	return get[Run](tx, runKey(side, peer, name, number))
}

// PutRun adds r or replaces that of the same side, task, number and, received,
// peer. Over-long texts are cut. It does not ask whether an edge leads to
// r.State: that is decided where the state is changed.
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

// OpenRuns returns the runs that are not final, by side, peer, task and number.
// It costs nothing for those that are. See Tx for corrupt ones.
func (tx *Tx) OpenRuns() (open []Run, err error) {
	for _, key := range tx.keys([]byte{kindOpenRun}) {
		r, found, unread := get[Run](tx, keyOf(kindRun, key[1:]))
		if err = errors.Join(err, unread); found {
			open = append(open, r)
		}
	}
	return open, err
}
