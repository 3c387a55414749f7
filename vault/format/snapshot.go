package format

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

const (
	// MaxRecordSize is the largest Snapshot.Record, in bytes.
	MaxRecordSize = 8 << 20
	// MaxSnapshotSize is the largest snapshot file, in bytes, both as stored and as JSON.
	MaxSnapshotSize = 4 * MaxRecordSize

	// EmptyTree is the tree blob of a directory without entries.
	EmptyTree = "{\"nodes\":[]}\n"
)

// Snapshot is the content of a snapshot file.
type Snapshot struct {
	Time           time.Time `json:"time"`
	Parent         *ID       `json:"parent,omitempty"`
	Tree           ID        `json:"tree"`
	Paths          []string  `json:"paths"`
	Hostname       string    `json:"hostname,omitempty"`
	Tags           []string  `json:"tags,omitempty"`
	ProgramVersion string    `json:"program_version,omitempty"`
	Original       *ID       `json:"original,omitempty"` // the file from which restic made this one
	Excludes       []string  `json:"excludes,omitempty"`

	// Record is stored as an entry of Excludes, which restic keeps and, unlike a tag, neither lists nor lets anyone change.
	Record json.RawMessage `json:"-"`
}

// recordPrefix starts the entry of Excludes that holds the record. It would be a comment in a file of patterns.
const recordPrefix = "#btrmesh "

// EncodeSnapshot returns a snapshot file.
func (c *Codec) EncodeSnapshot(snapshot Snapshot) ([]byte, error) {
	if len(snapshot.Record) > MaxRecordSize {
		return nil, fmt.Errorf("encode snapshot: a record of %d bytes exceeds the limit of %d", len(snapshot.Record), MaxRecordSize)
	}
	if len(snapshot.Record) > 0 {
		snapshot.Excludes = append([]string{recordPrefix + string(snapshot.Record)}, snapshot.Excludes...)
	}
	content, err := sealFile(c, snapshot, MaxSnapshotSize)
	if err != nil {
		return nil, fmt.Errorf("encode snapshot: %w", err)
	}
	return content, nil
}

// DecodeSnapshot decodes a snapshot file. It overwrites content.
func (c *Codec) DecodeSnapshot(content []byte) (Snapshot, error) {
	stored, err := openFile[storedSnapshot](c, content, MaxSnapshotSize)
	if err != nil {
		return Snapshot{}, err
	}
	snapshot := stored.upgraded()
	if snapshot.Tree.IsZero() {
		return Snapshot{}, fmt.Errorf("%w: the snapshot names no tree", ErrMalformed)
	}
	var patterns []string
	for _, entry := range snapshot.Excludes {
		if record, isRecord := strings.CutPrefix(entry, recordPrefix); isRecord {
			snapshot.Record = json.RawMessage(record)
		} else {
			patterns = append(patterns, entry)
		}
	}
	snapshot.Excludes = patterns
	return snapshot, nil
}
