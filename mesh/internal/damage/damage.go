// Package damage records in the pool which snapshots of a replica share the damage that a verification
// found.
package damage

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"btrmesh/btrfs/receive"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/inventory"
	"btrmesh/mesh/pools"
)

const noteName = "damage"

// Mark is the known damage of one snapshot. The zero value means none.
type Mark struct {
	Confirmed bool     `json:"confirmed,omitempty"` // the damage was seen in this snapshot
	Suspected bool     `json:"suspected,omitempty"` // it may share the damage of another
	Files     []string `json:"files,omitempty"`     // see control.EscapePath
	More      bool     `json:"more,omitempty"`      // Files is incomplete
}

// Problem describes the mark without naming files. It is empty if there is no damage.
func (m Mark) Problem() string {
	switch {
	case m.Confirmed:
		return "damaged"
	case m.Suspected:
		return "may be damaged"
	}
	return ""
}

// Warning describes the mark to someone who restores the snapshot. It is empty if there is no damage.
func (m Mark) Warning() string {
	if m.Problem() == "" {
		return ""
	}
	text := "verification found damaged files in this replica"
	if m.Confirmed {
		text = "verification found damaged files in this snapshot"
	}
	if len(m.Files) > 0 {
		text += ": " + strings.Join(m.Files, ", ")
	}
	if m.More {
		text += " (the list is incomplete)"
	}
	return text
}

// add lists a file if the note has room for it.
func (m *Mark) add(path string) {
	const roomForFlags = 100 // bytes
	name := control.EscapePath(path)
	if slices.Contains(m.Files, name) {
		return
	}
	files := append(slices.Clip(m.Files), name)
	if encoded, err := json.Marshal(files); err != nil || len(encoded) > receive.MaxNote-roomForFlags {
		m.More = true
		return
	}
	m.Files = files
}

// Of returns the mark of a snapshot. One that was not examined is suspect if it precedes known damage or
// builds on it. With an error, Of returns only that judgement.
func Of(pool *pools.Pool, r inventory.Replica, snap receive.Received) (Mark, error) {
	mark, found, err := read(pool, r.Replica, snap)
	if !found {
		mark.Suspected = r.Record.MayBeDamaged(snap.Received)
	}
	return mark, err
}

// Clear removes the mark of a snapshot that has passed a verification.
func Clear(pool *pools.Pool, replica receive.Replica, snap receive.Received) error {
	mark, _, err := read(pool, replica, snap)
	if err == nil && mark.Problem() == "" {
		return nil
	}
	return write(pool, replica, snap, Mark{})
}

func read(pool *pools.Pool, replica receive.Replica, snap receive.Received) (mark Mark, found bool, err error) {
	content, err := pool.ReadNote(replica, snap, noteName)
	if err != nil || content == nil {
		return Mark{}, false, err
	}
	if err := json.Unmarshal(content, &mark); err != nil {
		return Mark{}, false, fmt.Errorf("read the damage mark of %s: %w", snap.Dir, err)
	}
	return mark, true, nil
}

func write(pool *pools.Pool, replica receive.Replica, snap receive.Received, mark Mark) error {
	content, err := json.Marshal(mark)
	if err != nil {
		return err
	}
	return pool.WriteNote(replica, snap, noteName, content)
}
