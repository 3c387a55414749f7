package ownersim

import (
	"fmt"
	"maps"
	"strings"
	"time"

	"btrmesh/btrfs"
)

// Every share has a label, which ordinary writes replace, and a payload. The payload never
// changes, so damage to it survives incremental runs. Some shares also have documents,
// enough to arouse the mass-change guard.
const (
	labelFile   = "label"
	payloadFile = "payload"
	documents   = 11
)

// Some shares also have these files, which are large enough to fill a place.
const (
	albumFile = "album"
	filmFile  = "film"
)

// linesOf has the length of each file that is longer than one line.
var linesOf = map[string]int{
	payloadFile: 256, // one block, so that btrfs does not inline it
	albumFile:   1024,
	filmFile:    16384,
}

func documentName(i int) string { return fmt.Sprint("document ", i) }

// content identifies the data in a subvolume. A new share starts a family, which its copies,
// restores and rollbacks inherit. Each write of one file makes a new version, so the versions
// of a family form a tree. The zero value is an empty subvolume.
type content struct{ family, version int }

func (c content) String() string { return fmt.Sprintf("%d.%d", c.family, c.version) }

// bytes returns the data of the file whose write made c.
func (c content) bytes(file string) string {
	line := fmt.Sprintf("%7d %7d\n", c.family, c.version)
	return strings.Repeat(line, max(linesOf[file], 1))
}

// revision describes a content.
type revision struct {
	parent content
	files  map[string]string
}

// layout holds the subvolumes in a share, by relative path.
type layout map[string]part

type part struct {
	content
	private bool // a restored copy, which needs no replica
}

// moment describes the share from which a snapshot was taken.
type moment struct {
	share   btrfs.UUID
	content content
	order   uint64   // increases with each snapshot of the share
	layouts []layout // one, or two if the owner changed the share at about that time
}

// taskID identifies the snapshots that a task holds in a pool.
type taskID struct {
	on   *node
	name string
}

// ledger is the oracle's record of the data.
type ledger struct {
	disks     volumes
	writes    map[string]content                   // by the data of the file
	revisions map[content]revision                 // of every write
	history   map[btrfs.UUID]map[content]time.Time // by share: when each content was overwritten; zero if current
	contents  map[btrfs.UUID]content               // of every subvolume that was seen
	moments   map[btrfs.UUID]moment                // by the origin of a snapshot
	downloads map[btrfs.UUID]btrfs.UUID            // the origin of a snapshot in a vault, by that of its filtered download
	seenAt    map[btrfs.UUID]time.Time             // when each snapshot appeared
	names     map[string]bool                      // that any share has had
	lastHeld  map[taskID]btrfs.UUID                // the share of the newest snapshot that a task has held

	rotten   map[int]bool        // families that have had a bad block
	knownBad map[btrfs.UUID]bool // snapshots in which a verification found damage
	suspect  map[btrfs.UUID]bool // their unverified relatives, which may count as damaged or intact
}

func newLedger() ledger {
	return ledger{
		writes: map[string]content{}, revisions: map[content]revision{}, downloads: map[btrfs.UUID]btrfs.UUID{},
		history: map[btrfs.UUID]map[content]time.Time{}, contents: map[btrfs.UUID]content{},
		moments: map[btrfs.UUID]moment{}, seenAt: map[btrfs.UUID]time.Time{}, lastHeld: map[taskID]btrfs.UUID{},
		names: map[string]bool{}, rotten: map[int]bool{}, knownBad: map[btrfs.UUID]bool{}, suspect: map[btrfs.UUID]bool{},
	}
}

// derive registers c as the result of writing a file in parent.
func (l *ledger) derive(parent, c content, file string) {
	files := map[string]string{}
	maps.Copy(files, l.revisions[parent].files)
	files[file] = c.bytes(file)
	l.writes[files[file]] = c
	l.revisions[c] = revision{parent, files}
}

// includes reports whether c is the same as work, or was written on top of it.
func (l *ledger) includes(c, work content) bool {
	for c.version > work.version {
		c = l.revisions[c].parent
	}
	return c == work
}

// record notes that a share has a new content from now on.
func (l *ledger) record(share btrfs.UUID, c content) {
	if l.history[share] == nil {
		l.history[share] = map[content]time.Time{}
	} else {
		l.history[share][l.contents[share]] = time.Now()
	}
	l.history[share][c] = time.Time{}
	l.contents[share] = c
}

// shareOf returns the share from which a snapshot was taken.
func (l *ledger) shareOf(v volume) btrfs.UUID { return l.moments[v.Origin()].share }

// staleFor returns for how long the share of a snapshot has had newer data.
func (l *ledger) staleFor(v volume) time.Duration {
	if at := l.history[l.shareOf(v)][v.content]; !at.IsZero() {
		return time.Since(at)
	}
	return 0
}

// intact reports whether a snapshot may count as a copy. Silent corruption
// disqualifies it only once a verification has seen it. The accidents of a vault last until they must be known.
func (l *ledger) intact(v volume) bool {
	if v.isVault() {
		return !v.corrupt
	}
	return v.ReadOnly && !l.knownBad[v.UUID]
}

// trusted reports whether a snapshot must count as a copy.
func (l *ledger) trusted(v volume) bool { return v.good() && !l.suspect[v.UUID] }

// headsOf returns the newest snapshots of the replicas of a share.
func (l *ledger) headsOf(share btrfs.UUID) volumes {
	return filter(l.disks.heads(), func(v volume) bool { return l.shareOf(v) == share })
}

func (s *sim) layoutOf(disks volumes, share volume) layout {
	parts := layout{}
	for _, v := range disks.parts(share) {
		parts[strings.TrimPrefix(v.Path, share.Path+"/")] = part{v.content, s.private[v.UUID]}
	}
	return parts
}
