// Package browse lists, compares and restores the files of a share across all copies of its
// snapshots. It needs no daemon: a [Browser] works on any set of [Store] values, such as those of
// a [Disk].
//
// A file restore keeps no checkpoint. A large file is written in order under a hash of its path and metadata, so its size is
// the position. A checksum from the holder then proves the result.
//
// A search walks one snapshot. For each further one it reads the tree leaves written since the fork from its neighbour, and
// the daemon remembers the result. A complete walk yields the inode numbers of the searched directories, so only their
// leaves are read. An inode that is identical in both snapshots dates the fork after retention has broken the chain of
// parents.
//
// A comparison of two states walks neither. It first asks the holders where the states can differ, and then searches only
// those paths. A snapshot that two holders have in common connects their answers.
package browse

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/files/fileapi"
)

// Limits of one query to a store.
const (
	maxSnapshots = 2000
	maxMatches   = fileapi.MaxFilePage + 1 // one more shows whether another page follows

	// MaxSpots limits the answer to a CompareQuery. Beyond it, a walk soon finds a page of differences.
	MaxSpots = 50_000
)

// Store reads the snapshots of one share in one pool. Queries identify snapshots by origin, and
// each costs one round trip if the pool is remote.
type Store interface {
	// Snapshots returns them in the order of their commits, oldest first, followed by any batches of deleted files.
	Snapshots(context.Context) ([]Snapshot, error)
	// Stat returns a match for each snapshot that has the path or cannot be read.
	Stat(context.Context, StatQuery) ([]Match, error)
	// Search returns each selected path once, in walk order, from the first snapshot that has it.
	Search(context.Context, SearchQuery) ([]Match, error)
	// Compare returns, in no order, at least the paths in which a later snapshot differs from the first. It fails with
	// btrfs.ErrIncomparable if only a walk can tell.
	Compare(context.Context, CompareQuery) ([]filetree.Spot, error)
	Read(context.Context, ReadQuery, filetree.Sink) error
}

// Snapshot is one copy of a snapshot.
type Snapshot struct {
	Origin  btrfs.UUID `cbor:"1,keyasint"` // equal in all copies
	Name    string     `cbor:"2,keyasint"`
	Taken   time.Time  `cbor:"3,keyasint"`
	Suspect bool       `cbor:"4,keyasint,omitzero"` // verification found damage that may affect it
	Problem string     `cbor:"5,keyasint,omitzero"` // why it must not be read

	// See model.Snapshot.
	Share        btrfs.UUID `cbor:"6,keyasint,omitzero"`
	Provenance   string     `cbor:"7,keyasint,omitzero"`
	Damaged      bool       `cbor:"8,keyasint,omitzero"`
	DamagedFiles []string   `cbor:"9,keyasint,omitempty"`
	MoreDamage   bool       `cbor:"10,keyasint,omitzero"`

	// Batch means that it has only the files that the next snapshot lacked. Sequence then replaces Provenance.
	Batch    bool   `cbor:"11,keyasint,omitzero"`
	Sequence uint64 `cbor:"12,keyasint,omitzero"`
}

// SnapshotOf converts a record.
func SnapshotOf(record model.Snapshot) Snapshot {
	s := Snapshot{
		Origin: record.Origin, Name: record.Name, Taken: record.Taken, Share: record.Share, Suspect: !record.IsIntact(),
		Damaged: record.Condition == model.Damaged, DamagedFiles: record.Damage.Files, MoreDamage: record.Damage.More,
	}
	if !record.IsUnmodified() {
		s.Problem = cmp.Or(record.Problem, "it was modified after it was taken")
	}
	if record.Provenance.Version == 0 {
		return s
	}
	provenance, err := record.Provenance.Encode()
	if err != nil {
		s.Problem = err.Error()
	}
	s.Provenance = provenance
	return s
}

// record validates s. It fails if s must not be read.
func (s Snapshot) record() (model.Snapshot, error) {
	if s.Problem != "" {
		return model.Snapshot{}, errors.New(s.Problem)
	}
	provenance, err := model.ParseProvenance(s.Provenance)
	if err != nil {
		return model.Snapshot{}, err
	}
	if s.Batch {
		provenance = model.Provenance{Version: model.ProvenanceVersion, Sequence: s.Sequence}
	}
	damage := model.Damage{Confirmed: s.Damaged, Suspected: s.Suspect, Files: s.DamagedFiles, More: s.MoreDamage}
	return model.Snapshot{
		Origin: s.Origin, Share: s.Share, Name: s.Name, Taken: s.Taken, Provenance: provenance,
		Condition: damage.Condition(), Damage: damage,
	}, nil
}

// Match is a path in a snapshot.
type Match struct {
	Snapshot btrfs.UUID        `cbor:"1,keyasint"`
	Entry    filetree.Entry    `cbor:"2,keyasint,omitzero"`
	Digest   [sha256.Size]byte `cbor:"3,keyasint,omitzero"`
	Problem  string            `cbor:"4,keyasint,omitzero"` // why there is no Entry

	// ID is equal within a pool or vault for one inode with the same data, whatever its name. It is 0 if that is unknown.
	ID uint64 `cbor:"5,keyasint,omitzero"`
}

// findMatch returns the position of a path among matches in walk order, and whether one has that path.
func findMatch(matches []Match, path string) (int, bool) {
	return slices.BinarySearchFunc(matches, path, func(m Match, path string) int { return filetree.Compare(m.Entry.Path, path) })
}

// mergeMatches combines two lists in walk order, and returns the first limit matches.
func mergeMatches(found, added []Match, limit int) []Match {
	if len(added) == 0 {
		return found
	}
	found = append(found, added...)
	slices.SortFunc(found, func(a, b Match) int { return filetree.Compare(a.Entry.Path, b.Entry.Path) })
	return found[:min(len(found), limit)]
}

// StatQuery looks up one path in several snapshots.
type StatQuery struct {
	Snapshots []btrfs.UUID `cbor:"1,keyasint"`
	Path      string       `cbor:"2,keyasint"`
	Digest    bool         `cbor:"3,keyasint,omitzero"` // also hash the content of a regular file
	Xattrs    bool         `cbor:"4,keyasint,omitzero"` // include the extended attributes; for one snapshot only
}

func (q StatQuery) isValid() bool {
	return filetree.ValidPath(q.Path) && len(q.Snapshots) <= maxSnapshots && (!q.Xattrs || len(q.Snapshots) <= 1)
}

// SearchQuery lists a range of paths in several snapshots.
type SearchQuery struct {
	Snapshots []btrfs.UUID   `cbor:"1,keyasint"`
	Range     filetree.Range `cbor:"2,keyasint"`
	Pattern   string         `cbor:"3,keyasint,omitzero"` // see fileapi.FindFiles; empty matches all
	Limit     int            `cbor:"4,keyasint"`

	// Only restricts the search to some paths below Range.Dir, unless it is empty.
	Only filetree.Scope `cbor:"5,keyasint,omitempty"`
	// Words selects paths in addition to Pattern.
	Words Words `cbor:"6,keyasint,omitzero"`
	// Identify asks for the ID of each match that is not a directory.
	Identify bool `cbor:"7,keyasint,omitzero"`
}

// matcher returns a function that reports whether q selects a path of its range.
func (q SearchQuery) matcher() func(string) bool {
	matches := matcher(q.Pattern)
	hasWords := q.Words.matcher()
	return func(name string) bool { return q.InScope(name) && matches(name) && hasWords(name) }
}

// InScope reports whether Only admits a path.
func (q SearchQuery) InScope(name string) bool { return len(q.Only) == 0 || q.Only.Contains(name) }

func (q SearchQuery) isValid() bool {
	isWithinLimits := len(q.Snapshots) <= maxSnapshots && q.Limit >= 1 && q.Limit <= maxMatches
	return isWithinLimits && filetree.ValidPath(q.Range.Dir) && q.Only.IsValid() && q.Words.isValid()
}

// Aspect selects the differences that a comparison must find.
type Aspect uint8

// The values are part of the protocol.
const (
	Changed Aspect = iota // any but access times
	Missing               // paths that the first state lacks, or has with another type
)

// CompareQuery asks where some snapshots differ below a directory.
type CompareQuery struct {
	Snapshots []btrfs.UUID `cbor:"1,keyasint"`
	Dir       string       `cbor:"2,keyasint"`
	Aspect    Aspect       `cbor:"3,keyasint,omitzero"`

	live *Local // if set, the live share precedes Snapshots; only for the store of its own pool
}

func (q CompareQuery) isValid() bool {
	return filetree.ValidPath(q.Dir) && len(q.Snapshots) <= maxSnapshots && q.Aspect <= Missing
}

// ReadQuery requests a file or tree.
type ReadQuery struct {
	Snapshot btrfs.UUID        `cbor:"1,keyasint"`
	Path     string            `cbor:"2,keyasint"`
	From     filetree.Position `cbor:"3,keyasint,omitzero"`
	Stubs    bool              `cbor:"4,keyasint,omitzero"` // the sink is a filetree.StubSink

	// Each replaces Path unless it is empty; see filetree.Tree.SendEach.
	Each []string `cbor:"5,keyasint,omitempty"`
}

// sender is the tree of a snapshot in a pool or a vault.
type sender interface {
	Send(ctx context.Context, name string, from filetree.Position, sink filetree.Sink) error
	SendEach(ctx context.Context, names []string, from filetree.Position, sink filetree.Sink) error
}

// answer sends the requested entries of a tree.
func (q ReadQuery) answer(ctx context.Context, tree sender, sink filetree.Sink) error {
	if len(q.Each) > 0 {
		return tree.SendEach(ctx, q.Each, q.From, sink)
	}
	return tree.Send(ctx, q.Path, q.From, sink)
}

var errBadQuery = errors.New("malformed query")
