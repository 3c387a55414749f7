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

// Subject describes the snapshot that a run transfers.
type Subject struct {
	Source     string     `json:"source"`      // appliance ID in text form
	SourceName string     `json:"source_name"` // display name; names the directory but is not an identifier
	Share      string     `json:"share"`       // share name at the source; with Source, identifies the replica
	ShareUUID  btrfs.UUID `json:"share_uuid"`
	Task       string     `json:"task"`
	Run        uint64     `json:"run"`      // unique per source
	Snapshot   btrfs.UUID `json:"snapshot"` // UUID at the source; must match the stream
	CTransID   uint64     `json:"ctransid"` // transaction ID at the source; must match the stream
	Parent     btrfs.UUID `json:"parent"`   // parent's UUID at the source; zero for a full stream
	Taken      time.Time  `json:"taken"`    // by the source's clock

	// Lineage is the subvolume that the share descends from through rollbacks and
	// failbacks. Zero means ShareUUID.
	Lineage btrfs.UUID `json:"lineage,omitzero"`

	// Before is the origin of the snapshot in front of which this one was inserted. It is zero for a snapshot that
	// arrived as the newest.
	Before btrfs.UUID `json:"before,omitzero"`

	// Guarded means that the target compares the snapshot with its predecessor before it prunes either.
	Guarded bool `json:"guarded,omitempty"`

	// Foreign is the origin of a snapshot that another tool has received, and whose data this one shares. It is zero if there
	// is none, or if that data had been verified when this snapshot arrived.
	Foreign btrfs.UUID `json:"foreign,omitzero"`

	// Set identifies the nested subvolumes that are snapshotted together, and SetPath is the name that
	// this one had. Both are zero for a share on its own.
	Set     btrfs.UUID `json:"set,omitzero"`
	SetPath string     `json:"set_path,omitempty"`

	// Provenance is the source's own account of the snapshot. It is stored as it was received, so that
	// it can be passed on. It is empty if the source sent none.
	Provenance string `json:"provenance,omitempty"`
	// Arrived is the target's clock at the start of the transfer. Unlike Sidecar.Received, it does not
	// stay ahead after that clock has been corrected.
	Arrived time.Time `json:"arrived,omitzero"`
}

func (s *Subject) identity() Identity {
	return Identity{Snapshot: s.Snapshot, CTransID: s.CTransID, Parent: s.Parent}
}

// Spec holds the parameters of one receive, as negotiated by source and target.
type Spec struct {
	Subject

	// Own lists local source snapshots that may serve as parent or clone source in addition to the
	// replica's. They are matched by Origin. This makes failback incremental. It is usually nil.
	Own []btrfs.Snapshot

	// CloneSource is the origin of a snapshot of the replica or in Own that the stream may clone from besides
	// its parent, or zero.
	CloneSource btrfs.UUID

	// Relative is a snapshot of another replica that is the parent or the clone source, or nil. The caller decides
	// whether the source may read it. All data of the result is then read before the commit, and Checking, if not
	// nil, is called with the number of bytes read.
	Relative *Received
	Checking func(bytes int64)

	// ParentIsCopy is set if the source received its parent too, as after a restore. That parent has
	// real directories in place of nested subvolumes, so the stream expects them here as well.
	ParentIsCopy bool

	// Delta is set if the source can repeat the stream as plain data; see [Options.ReadClones].
	Delta bool

	// ReplaceModified lets the stream add the snapshot again if the replica's copy of it was modified.
	// That copy stays unchanged, and the new one supersedes it as a parent.
	ReplaceModified bool

	// From is the position of the checkpoint to resume from and must equal From in the
	// [btrfs.SendRequest]. If it is zero, the stream starts from the beginning and the replica's
	// staged data is removed.
	From sendstream.Position

	// Bin, unless it is zero, makes the result a bin of the replica instead of a snapshot. It identifies the bin that another
	// holder has, so that the replica gets it only once. Taken is the day of the bin.
	Bin btrfs.UUID

	// NoCheckpoints makes an interrupted receive keep nothing.
	NoCheckpoints bool
	// MaxUnsaved, unless it is zero, forces a checkpoint after so many bytes however fast they arrive.
	MaxUnsaved int64

	// MaxSpace limits the disk space that the stream may use after From, counted in bytes of
	// commands that create entries or write content. Removals and renames do not count. Exceeding
	// it yields [sendstream.ErrTooMuch]. Zero means no limit.
	MaxSpace int64

	// Measure makes [Replica.Usage] account for the files that this stream deletes
	// or overwrites. It costs a walk over the metadata of the snapshot.
	Measure bool

	// Progress, if not nil, is called on the receiving goroutine after each command with the
	// number of stream bytes applied. The count includes the bytes originally applied before the
	// checkpoint.
	Progress func(applied int64)
}

// idForm matches the text form of an appliance ID.
var idForm = regexp.MustCompile(`^[0-9A-Za-z-]{7,128}$`)

// check rejects values that cannot be stored in a path or sidecar.
func (s *Subject) check() error {
	if !idForm.MatchString(s.Source) {
		return fmt.Errorf("source %.40q: ID must be 7 to 128 letters, digits or dashes", s.Source)
	}
	if _, err := component(s.SourceName + "-" + s.Source); err != nil || s.SourceName == "" {
		return fmt.Errorf("source name %.40q: %w", s.SourceName, errors.Join(err, errors.New("not a valid directory name")))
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
	maxSidecar    = 64 << 10 // read limit in bytes
)

// Sidecar is the content of snapshot.json, stored next to a committed snapshot's data. It
// holds everything needed to identify the snapshot if all databases are lost. Fields may be
// added to schema 1 but never removed.
type Sidecar struct {
	Schema int `json:"schema"`
	Subject
	Received    time.Time `json:"received"` // local clock, in UTC; later than earlier commits, unless Before is set
	StreamBytes int64     `json:"stream_bytes"`

	Stubs        uint64 `json:"stubs,omitempty"`         // see Applied
	ResumedBytes int64  `json:"resumed_bytes,omitempty"` // part of StreamBytes skipped by resuming

	// The inputs of [Replica.Usage]. Zero means unknown.
	SizeBytes  int64 `json:"size_bytes,omitempty"`  // estimated size of this snapshot alone
	TotalBytes int64 `json:"total_bytes,omitempty"` // combined length of the replica's streams up to this one
}

// sidecar returns the sidecar for a completed stream.
func (s *Spec) sidecar(streamBytes int64, received time.Time) Sidecar {
	about := s.Subject
	about.Taken = about.Taken.UTC()
	return Sidecar{
		Schema: sidecarSchema, Subject: about, Received: received.UTC(), StreamBytes: streamBytes,
		ResumedBytes: s.From.Bytes,
	}
}

// check validates a sidecar read from disk.
func (s *Sidecar) check() error {
	if s.Schema != sidecarSchema {
		return fmt.Errorf("schema is %d, want %d", s.Schema, sidecarSchema)
	}
	return s.Subject.check()
}

// writeSidecar creates the sidecar in dir. It is durable after the next syncfs.
func writeSidecar(dir *os.File, s *Sidecar) error {
	text, err := json.MarshalIndent(s, "", "\t")
	if err != nil {
		return fmt.Errorf("encode %s: %w", sidecarName, err)
	}
	const flags = unix.O_CREAT | unix.O_EXCL | unix.O_WRONLY | unix.O_NOFOLLOW | unix.O_CLOEXEC
	fd, err := unix.Openat(int(dir.Fd()), sidecarName, flags, newFileMode)
	if err != nil {
		return fmt.Errorf("create %s: %w", sidecarName, err)
	}
	file := os.NewFile(uintptr(fd), sidecarName)
	_, err = file.Write(append(text, '\n'))
	return errors.Join(err, file.Close())
}

// readSidecar reads and validates the sidecar in dir.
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
