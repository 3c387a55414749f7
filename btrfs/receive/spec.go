package receive

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"time"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
)

// Subject is what one run copies.
type Subject struct {
	Source     string     `json:"source"`      // appliance ID, its text
	SourceName string     `json:"source_name"` // its label, which names the directory; not identity
	Share      string     `json:"share"`       // at the source; with Source the identity of the replica
	ShareUUID  btrfs.UUID `json:"share_uuid"`
	Task       string     `json:"task"`
	Run        uint64     `json:"run"`      // unique to the source
	Snapshot   btrfs.UUID `json:"snapshot"` // at the source; the stream must say the same
	CTransID   uint64     `json:"ctransid"` // likewise
	Parent     btrfs.UUID `json:"parent"`   // at the source, of the snapshot the stream builds on; zero: it is a full one
	Taken      time.Time  `json:"taken"`    // by the source's clock

	// Lineage is the subvolume that the share descends from through rollbacks and
	// failbacks. Zero means ShareUUID.
	Lineage btrfs.UUID `json:"lineage,omitzero"`
}

func (s *Subject) identity() Identity {
	return Identity{Snapshot: s.Snapshot, CTransID: s.CTransID, Parent: s.Parent}
}

// Spec is what one run may write, as source and target agreed on it.
type Spec struct {
	Subject

	// Own lists source snapshots of this pool that may be parent or clone source
	// besides the replica's, by their origins. That is how the way back after a
	// failover is incremental. Usually nil.
	Own []btrfs.Snapshot

	// From is the position of the checkpoint that the stream goes on from: it is
	// what [btrfs.SendRequest] with the same From gives. Zero: the stream begins at
	// its beginning, and what is staged for the replica is removed.
	From sendstream.Position

	// MaxSpace bounds what the stream, from From on, may take on the disk, in bytes
	// of the commands that bring content or make something: what it removes and
	// renames is free. More gives sendstream.ErrTooMuch. 0: no limit.
	MaxSpace int64

	// Measure makes [Replica.Usage] account for the files that this stream deletes
	// or overwrites. It costs a walk over the metadata of the snapshot.
	Measure bool

	// Progress is told the stream bytes applied so far, after every command, by the
	// goroutine that receives. What a checkpoint saves counts as applied, as many
	// bytes as it was the first time. It may be nil.
	Progress func(applied int64)
}

// idForm has the characters an appliance ID is written with.
var idForm = regexp.MustCompile(`^[0-9A-Za-z-]{7,128}$`)

// check refuses what could not become a path or a sidecar.
func (s *Subject) check() error {
	if !idForm.MatchString(s.Source) {
		return fmt.Errorf("source %.40q: an ID has letters, digits and dashes, 7 to 128 of them", s.Source)
	}
	if _, err := component(s.SourceName + "-" + s.Source); err != nil || s.SourceName == "" {
		return fmt.Errorf("source name %.40q: %w", s.SourceName, errors.Join(err, errors.New("it cannot name a directory")))
	}
	if _, err := component(s.Share); err != nil {
		return fmt.Errorf("share %.40q: %w", s.Share, err)
	}
	for _, text := range []string{s.SourceName, s.Share, s.Task} {
		if !utf8.ValidString(text) {
			return fmt.Errorf("name %.40q is not UTF-8", text)
		}
	}
	if len(s.Task) > maxComponent {
		return fmt.Errorf("task %.40q... has more than %d bytes", s.Task, maxComponent)
	}
	if s.Snapshot.IsZero() || s.Taken.IsZero() {
		return errors.New("the snapshot has no UUID or no time")
	}
	return nil
}

const (
	sidecarSchema = 1
	maxSidecar    = 64 << 10 // bytes read of one
)

// Sidecar is the file snapshot.json beside the data of a committed snapshot: all
// that must be known of it when every database is lost. Schema 1 only ever gains
// fields.
type Sidecar struct {
	Schema int `json:"schema"`
	Subject
	Received    time.Time `json:"received"` // UTC, this machine's clock, but later than that of every snapshot committed before
	StreamBytes int64     `json:"stream_bytes"`

	Stubs        uint64 `json:"stubs,omitempty"`         // see Applied
	ResumedBytes int64  `json:"resumed_bytes,omitempty"` // of StreamBytes, applied before the last attempt and not sent again

	// The inputs of [Replica.Usage]. Zero means unknown.
	SizeBytes  int64 `json:"size_bytes,omitempty"`  // estimated size of this snapshot alone
	TotalBytes int64 `json:"total_bytes,omitempty"` // of all streams of the replica up to this one
}

// sidecar describes what a run received.
func (s *Spec) sidecar(streamBytes int64, received time.Time) Sidecar {
	about := s.Subject
	about.Taken = about.Taken.UTC()
	return Sidecar{Schema: sidecarSchema, Subject: about, Received: received.UTC(), StreamBytes: streamBytes, ResumedBytes: s.From.Bytes}
}

// check judges a sidecar read from disk.
func (s *Sidecar) check() error {
	if s.Schema != sidecarSchema {
		return fmt.Errorf("schema is %d, want %d", s.Schema, sidecarSchema)
	}
	return s.Subject.check()
}

// writeSidecar makes the sidecar in dir. It is on disk after the next syncfs.
func writeSidecar(dir *os.File, s *Sidecar) error {
	text, err := json.MarshalIndent(s, "", "\t")
	if err != nil {
		return fmt.Errorf("encode %s: %w", sidecarName, err)
	}
	fd, err := unix.Openat(int(dir.Fd()), sidecarName, unix.O_CREAT|unix.O_EXCL|unix.O_WRONLY|unix.O_NOFOLLOW|unix.O_CLOEXEC, newFileMode)
	if err != nil {
		return fmt.Errorf("create %s: %w", sidecarName, err)
	}
	file := os.NewFile(uintptr(fd), sidecarName)
	_, err = file.Write(append(text, '\n'))
	return errors.Join(err, file.Close())
}

// readSidecar reads and judges the sidecar in dir.
func readSidecar(dir *os.File) (Sidecar, error) {
	var s Sidecar
	if err := readJSON(dir, sidecarName, &s); err != nil {
		return Sidecar{}, err
	}
	if err := s.check(); err != nil {
		return Sidecar{}, fmt.Errorf("%s: %w", sidecarName, err)
	}
	return s, nil
}

func readJSON(dir *os.File, name string, to any) error {
	file, err := openRegular(dir, name, unix.O_RDONLY|unix.O_NOATIME)
	if err != nil {
		return err
	}
	defer release(file)
	text, err := io.ReadAll(io.LimitReader(file, maxSidecar))
	if err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	if err := json.Unmarshal(text, to); err != nil {
		return fmt.Errorf("decode %s: %w", name, err)
	}
	return nil
}
