package format

import (
	"encoding/json"
	"fmt"
	"time"
)

const (
	// MaxRecordSize is the largest Snapshot.Record, in bytes.
	MaxRecordSize = 8 << 20
	// MaxSnapshotSize is the largest snapshot file, in bytes, both as stored and as JSON.
	MaxSnapshotSize = 2 * MaxRecordSize

	// EmptyTree is the tree blob of a directory without entries.
	EmptyTree = "{\"nodes\":[]}\n"
)

// Snapshot is the content of a snapshot file.
type Snapshot struct {
	Time           time.Time       `json:"time"`
	Parent         *ID             `json:"parent,omitempty"`
	Tree           ID              `json:"tree"`
	Paths          []string        `json:"paths"`
	Hostname       string          `json:"hostname,omitempty"`
	Tags           []string        `json:"tags,omitempty"`
	ProgramVersion string          `json:"program_version,omitempty"`
	Record         json.RawMessage `json:"btrmesh,omitempty"` // restic ignores it, and drops it when it rewrites the file
}

// EncodeSnapshot returns a snapshot file.
func (c *Codec) EncodeSnapshot(snapshot Snapshot) ([]byte, error) {
	if len(snapshot.Record) > MaxRecordSize {
		return nil, fmt.Errorf("encode snapshot: a record of %d bytes exceeds the limit of %d", len(snapshot.Record), MaxRecordSize)
	}
	content, err := sealFile(c, snapshot, MaxSnapshotSize)
	if err != nil {
		return nil, fmt.Errorf("encode snapshot: %w", err)
	}
	return content, nil
}

// DecodeSnapshot decodes a snapshot file. It overwrites content.
func (c *Codec) DecodeSnapshot(content []byte) (Snapshot, error) {
	snapshot, err := openFile[Snapshot](c, content, MaxSnapshotSize)
	if err != nil {
		return Snapshot{}, err
	}
	if snapshot.Tree.IsZero() {
		return Snapshot{}, fmt.Errorf("%w: the snapshot names no tree", ErrMalformed)
	}
	return snapshot, nil
}
