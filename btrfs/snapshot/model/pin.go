package model

import (
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs"
)

// PinKind is the origin of a pin. A snapshot has at most one pin of each kind.
type PinKind string

// The kinds of pin. The values are stored.
const (
	PinManual   PinKind = "manual"
	PinSource   PinKind = "source"   // on a replica: follows a PinManual on its source
	PinGuard    PinKind = "guard"    // set by the mass-change guard
	PinPath     PinKind = "path"     // set when its path is printed; it stops only retention
	PinUndo     PinKind = "undo"     // a restore of files has overwritten its state
	PinBaseline PinKind = "baseline" // the guard compares new snapshots with it; it stops only retention
)

// Pin keeps a snapshot from being deleted. It is stored as JSON, so its fields may only be added to.
type Pin struct {
	Kind      PinKind   `json:"kind"`
	Note      string    `json:"note,omitempty"`
	CreatedAt time.Time `json:"created_at"`
	Until     time.Time `json:"until,omitzero"` // zero: until it is removed

	Local bool       `json:"local,omitempty"` // of a PinManual: it does not travel to the places
	Pool  btrfs.UUID `json:"pool,omitzero"`   // of a PinSource: the source's pool, which alone can remove it

	// Only a PinGuard has these fields.
	Files int64 `json:"files,omitempty"` // in the snapshot
	Lost  int64 `json:"lost,omitempty"`  // of those, deleted or rewritten when the pin was set
	Alarm bool  `json:"alarm,omitempty"` // the warning has not been acknowledged
	// SeenAt is the snapshot that raised the alarm. It stays if the owner acknowledges this very alarm.
	SeenAt Point `json:"seen_at,omitzero"`
	// Scrambled counts the sampled files that became unreadable. It is zero unless they are evidence of an attack.
	Scrambled int64  `json:"scrambled,omitempty"`
	Traces    Traces `json:"traces,omitzero"`
	Routine   bool   `json:"routine,omitempty"`  // the owner had called such changes normal, so there was no alarm
	Returned  bool   `json:"returned,omitempty"` // the share, or the folder of Traces, has got all of its files back
	// CheckedAt is when the source last looked at the share before it found the evidence. A place leaves it zero.
	CheckedAt time.Time `json:"checked_at,omitzero"`

	Extra      bool `json:"extra,omitempty"`       // of a PinUndo: the snapshot was taken only for it
	UniqueWork bool `json:"unique_work,omitempty"` // of a saved state: the takeover that replaced it lacked some of its work
}

// The notes of the manual pins that a rollback or failback sets start with these words.
const (
	NoteSavedState       = "state before the "
	NoteInterruptedState = "state during the interrupted "
)

// SavesState reports whether p keeps the state that a rollback or failback has replaced.
func (p Pin) SavesState() bool {
	return strings.HasPrefix(p.Note, NoteSavedState) || strings.HasPrefix(p.Note, NoteInterruptedState)
}

// Travels reports whether the places of a source snapshot get p too.
func (p Pin) Travels() bool { return p.Kind == PinManual && !p.Local && !p.SavesState() }

// IsOwners reports whether an owner set p, here or on the source.
func (p Pin) IsOwners() bool { return p.Kind == PinManual || p.Kind == PinSource }

// EndsBefore reports whether p expires earlier than other.
func (p Pin) EndsBefore(other Pin) bool {
	return !p.Until.IsZero() && (other.Until.IsZero() || p.Until.Before(other.Until))
}

// OwnersPin returns a pin that an owner has set on s, here or on the source.
func (s Snapshot) OwnersPin() (Pin, bool) {
	if pin, isPinned := s.Pin(PinManual); isPinned {
		return pin, true
	}
	return s.Pin(PinSource)
}

// HasExpired reports whether p has ended. A pin with an unacknowledged alarm never does.
func (p Pin) HasExpired(clock Clock) bool {
	return !p.Alarm && !p.Until.IsZero() && clock.HasElapsed(p.CreatedAt, p.Until.Sub(p.CreatedAt))
}

// AlarmKind says why a snapshot awaits the owner's decision.
type AlarmKind string

// The kinds of alarm. The values appear in reports and in JSON.
const (
	MassChange      AlarmKind = "mass_change"      // many files were deleted or rewritten after the snapshot
	AbandonedBranch AlarmKind = "abandoned_branch" // the share continues without the snapshot's work
)

// Alarm is a snapshot that is kept and reported until the owner acknowledges it. The snapshot
// identifies the alarm.
type Alarm struct {
	Kind     AlarmKind `json:"kind"`
	Snapshot string    `json:"snapshot"`
	Files    int64     `json:"files,omitempty"` // as in Pin
	Lost     int64     `json:"lost,omitempty"`
	Until    time.Time `json:"until,omitzero"` // when the pin of a mass change ends, once it is acknowledged

	Scrambled int64  `json:"scrambled,omitempty"` // as in Pin
	Traces    Traces `json:"-"`                   // known only on the appliance that raised it

	CheckedAt time.Time `json:"checked_at,omitzero"` // as in Pin

	// The mass change lies between the pinned snapshot and the one that raised the alarm. An old pin may have neither.
	PinnedAt Point `json:"pinned_at,omitzero"`
	SeenAt   Point `json:"seen_at,omitzero"`

	// Earlier names a snapshot that is pinned too, in case the loss of EarlierLost files between the two was the start
	// of the mass change.
	Earlier     string `json:"earlier,omitempty"`
	EarlierLost int64  `json:"earlier_lost,omitempty"`
	// Later names a snapshot that is pinned too, in case the changes up to it were ordinary work.
	Later string `json:"later,omitempty"`

	// Reversed means that the share has since been rolled back to the snapshot or further, in place or by a swap.
	Reversed bool `json:"reversed,omitempty"`
	Returned bool `json:"returned,omitempty"` // as in Pin; the rest of the share has continued
}

// IsUndone reports whether the lost files are back. others are the alarms about the same change, since not every place can
// tell that a folder has returned.
func (a Alarm) IsUndone(others []Alarm) bool {
	return a.Reversed || slices.ContainsFunc(others, func(other Alarm) bool { return other.Returned && IsNearlyAll(other.Lost, a.Lost) })
}

// HasEvidence reports whether readable files were found replaced by unreadable ones.
func (a Alarm) HasEvidence() bool { return a.Scrambled > 0 }

// IsSudden reports whether the whole change lies between two consecutive snapshots of the share.
func (a Alarm) IsSudden() bool {
	return a.SeenAt == Point{Share: a.PinnedAt.Share, Sequence: a.PinnedAt.Sequence + 1}
}

// Raised returns the time of the alarm about a mass change.
func (a Alarm) Raised() time.Time { return a.Until.Add(-GuardPinDuration) }

// NeedsOwnDecision reports whether a is about a small share that the rollback of an attack has left as it was. The
// acknowledgement that usually follows such a rollback does not end it.
func (a Alarm) NeedsOwnDecision() bool {
	return a.Kind == MassChange && 0 < a.Lost && a.Lost < MinLostFiles && !a.Reversed
}

// Alarms returns the alarms of a history, oldest first.
func Alarms(history []Snapshot) []Alarm {
	var alarms []Alarm
	for i, s := range history {
		if pin, _ := s.Pin(PinGuard); pin.Alarm {
			earlier, earlierLost := earlierStart(pin, history[:i])
			later := WithCause(s, pin.SeenAt, history[i+1:])
			alarms = append(alarms, Alarm{
				Kind: MassChange, Snapshot: s.Name, Files: pin.Files, Lost: pin.Lost, Until: pin.Until, Earlier: earlier, EarlierLost: earlierLost,
				PinnedAt: s.Point(), SeenAt: pin.SeenAt, Later: laterStart(pin, history[i+1:]), Scrambled: pin.Scrambled, Traces: pin.Traces,
				Reversed: isReversedInPlace(s, later) || isReversedBySwap(s, later), Returned: pin.Returned, CheckedAt: pin.CheckedAt,
			})
		}
		if s.Abandoned {
			alarms = append(alarms, Alarm{Kind: AbandonedBranch, Snapshot: s.Name})
		}
	}
	return alarms
}

// BeforeAttack names the snapshot that precedes the latest open attack among the alarms of one place, or returns "".
// alarms are ordered oldest first.
func BeforeAttack(alarms []Alarm) (name string) {
	var last time.Time
	for _, a := range alarms {
		if !a.HasEvidence() || a.IsUndone(alarms) {
			continue
		}
		if name == "" || a.Raised().Sub(last) > IncidentGap {
			name = a.Snapshot
		}
		last = a.Raised()
	}
	return name
}

// AcknowledgedChanges returns the positions of the mass changes in a history whose pins have outlasted their alarms.
func AcknowledgedChanges(history []Snapshot) []Alarm {
	var ended []Alarm
	for _, s := range history {
		if pin, _ := s.Pin(PinGuard); !pin.Alarm && pin.SeenAt != (Point{}) {
			ended = append(ended, Alarm{Kind: MassChange, PinnedAt: s.Point(), SeenAt: pin.SeenAt, Scrambled: pin.Scrambled})
		}
	}
	return ended
}

// LatestChore returns the size of the last mass change in a history that is still pinned, was not a routine one, and left
// no evidence of an attack. It is zero if there is none.
func LatestChore(history []Snapshot) (lost int64) {
	var raised []time.Time // the pins of one alarm share their time
	for _, s := range history {
		if pin, _ := s.Pin(PinGuard); pin.Scrambled > 0 {
			raised = append(raised, pin.CreatedAt)
		}
	}
	for _, s := range history {
		pin, isPinned := s.Pin(PinGuard)
		if isPinned && !pin.Routine && !slices.ContainsFunc(raised, pin.CreatedAt.Equal) {
			lost = pin.Lost
		}
	}
	return lost
}

// Repeats reports whether the alarm of a place spans the mass change for which its source raised one, and adds no evidence.
func (a Alarm) Repeats(onSource Alarm) bool {
	addsEvidence := a.HasEvidence() && !onSource.HasEvidence()
	return a.Overlaps(onSource) && a.SeenAt.Reaches(onSource.SeenAt) && !addsEvidence
}

// Overlaps reports whether the alarms of two places are known to cover a common part of a subvolume's history.
func (a Alarm) Overlaps(b Alarm) bool {
	isAfter := func(p, other Point) bool { return p.Reaches(other) && p != other }
	return isAfter(a.SeenAt, b.PinnedAt) && isAfter(b.SeenAt, a.PinnedAt)
}

// WithCause returns the snapshots after a pinned source snapshot. If retention has deleted all up to the one that raised
// the alarm, they start with a placeholder for that one.
func WithCause(pinned Snapshot, seenAt Point, later []Snapshot) []Snapshot {
	isOnSource := pinned.Origin == pinned.Local && seenAt.Reaches(pinned.Point())
	if !isOnSource || (len(later) > 0 && seenAt.Reaches(later[0].Point())) {
		return later
	}
	cause := Snapshot{
		Origin: seenAt.Share, // differs from that of every snapshot
		Share:  seenAt.Share, Provenance: Provenance{Sequence: seenAt.Sequence, Rollback: pinned.Provenance.Rollback},
	}
	return append([]Snapshot{cause}, later...)
}

// earlierStart returns Alarm.Earlier and Alarm.EarlierLost for the pin of an alarm, given the snapshots before it.
func earlierStart(alarm Pin, before []Snapshot) (name string, lost int64) {
	for _, s := range before {
		if pin, _ := s.Pin(PinGuard); pin.CreatedAt.Equal(alarm.CreatedAt) && pin.Lost > alarm.Lost {
			return s.Name, pin.Lost - alarm.Lost
		}
	}
	return "", 0
}

// laterStart returns Alarm.Later for the pin of an alarm, given the snapshots after it.
func laterStart(alarm Pin, after []Snapshot) string {
	for _, s := range after {
		if pin, isPinned := s.Pin(PinGuard); isPinned && pin.CreatedAt.Equal(alarm.CreatedAt) {
			return s.Name
		}
	}
	return ""
}

// isReversedInPlace reports whether a rollback has reversed the change after pinned. later lists the snapshots that
// follow pinned, oldest first.
func isReversedInPlace(pinned Snapshot, later []Snapshot) bool {
	if len(later) == 0 {
		return false
	}
	newest := later[len(later)-1]
	return newest.Provenance.Rollback.ReversesChange(newest.Share, pinned, later[0], later)
}

// isReversedBySwap reports whether a share that was restored from pinned, or from an earlier state, has taken the
// place of the damaged one. later lists the snapshots that follow pinned, oldest first.
func isReversedBySwap(pinned Snapshot, later []Snapshot) bool {
	damaged := slices.DeleteFunc(slices.Clone(later), func(s Snapshot) bool { return s.Share != pinned.Share })
	if len(damaged) == 0 {
		return false
	}
	newest := later[len(later)-1]
	rollback := newest.Provenance.Rollback
	hasLeftRestoredState := !rollback.To.IsZero() && rollback.Share != newest.Share
	// An alarm on the last damaged snapshot means that the restored share lacked the files too.
	lastPin, _ := damaged[len(damaged)-1].Pin(PinGuard)
	return newest.Share != pinned.Share && newest.Provenance.Forks.Declines(damaged[0]) && !hasLeftRestoredState && !lastPin.Alarm
}
