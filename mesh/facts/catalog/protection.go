package catalog

import (
	"errors"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
)

// protections are the reasons to keep the snapshots of one pool regardless of any policy. The zero value
// protects nothing.
type protections struct {
	pins    pins
	mounted map[uint64]bool
	inUse   *InUse
	wanted  map[btrfs.UUID]bool // by an unfinished reversion
	nesting relations
}

// protections reads the protections of the pool. If it fails, nothing may be deleted.
func (r reading) protections(nesting relations) (protections, error) {
	mounted, err := r.disk.MountedSubvolumes()
	if err != nil {
		return protections{}, err
	}
	return protections{pins: r.pins, mounted: mounted, inUse: &r.catalog.InUse, wanted: r.stored.reversions().needed(), nesting: nesting}, nil
}

// of returns the strongest protection of a snapshot, or "".
func (p protections) of(e Entry) Objection {
	isPinned := func(snapshot btrfs.UUID) bool { return p.isPinned(snapshot, e.isSent) }
	switch {
	case e.recordErr != nil:
		return NoRecord
	case isPinned(e.Local):
		return Pinned
	case e.Abandoned:
		return Abandoned
	case p.mounted[e.SubvolumeID()]:
		return Mounted
	case p.wanted[e.Local], p.inUse != nil && p.inUse.Has(e.Local):
		return BeingRead
	case slices.ContainsFunc(p.nesting.together[e.Local], isPinned):
		return SetPinned
	case p.setHasPin(e.Local, model.PinGuard):
		return Guarded
	case p.hasPin(e.Local, model.PinPath):
		return Leased
	case len(p.nesting.partOf[e.Local]) > 0:
		return IsPart
	}
	return ""
}

// isPinned reports whether a snapshot has a pin that stops every kind of deletion. The owner may delete a sent snapshot
// despite the guard of its source.
func (p protections) isPinned(snapshot btrfs.UUID, isSent bool) bool {
	return slices.ContainsFunc(p.pins[snapshot], func(pin model.Pin) bool {
		if pin.Kind == model.PinGuard {
			return !isSent
		}
		return pin.Kind != model.PinPath && pin.Kind != model.PinBaseline
	})
}

// setHasPin reports whether a snapshot, or another that was taken together with it, has a pin of one kind.
func (p protections) setHasPin(snapshot btrfs.UUID, kind model.PinKind) bool {
	has := func(snapshot btrfs.UUID) bool { return p.hasPin(snapshot, kind) }
	return has(snapshot) || slices.ContainsFunc(p.nesting.together[snapshot], has)
}

func (p protections) hasPin(snapshot btrfs.UUID, kind model.PinKind) bool {
	return slices.ContainsFunc(p.pins[snapshot], func(pin model.Pin) bool { return pin.Kind == kind })
}

// ProtectedError is the refusal to delete a snapshot.
type ProtectedError struct {
	Snapshot  string
	Objection Objection
}

func (e *ProtectedError) Error() string {
	return phrase.Sprintf("snapshot %s is kept: %s", phrase.Snapshot(e.Snapshot), e.Objection).String()
}

// reserve keeps readers away from a snapshot until done is called. It fails if the snapshot has become
// protected since its deletion was planned. The nesting, which only a new snapshot can extend, is that
// of the plan.
func (p *Pool) reserve(cause Cause, e Entry, nesting relations) (done func(), err error) {
	done, ok := p.catalog.InUse.Reserve(e.Local)
	if !ok {
		return nil, &ProtectedError{e.Name, BeingRead}
	}
	why, err := p.currentProtection(e, nesting)
	if err == nil && why.prevents(cause) {
		err = &ProtectedError{e.Name, why}
	}
	if err != nil {
		done()
		return nil, err
	}
	return done, nil
}

func (p *Pool) currentProtection(e Entry, nesting relations) (Objection, error) {
	r, err := p.read()
	if err != nil {
		return "", err
	}
	mounted, err := p.disk.MountedSubvolumes()
	if err != nil {
		return "", err
	}
	return protections{pins: r.pins, mounted: mounted, wanted: r.stored.reversions().needed(), nesting: nesting}.of(e), nil
}

// Explain converts a *ProtectedError into an error for users, who know the snapshot's share or replica as
// subject. It returns any other error unchanged.
func Explain(subject string, err error) error {
	refusal, ok := errors.AsType[*ProtectedError](err)
	if !ok {
		return err
	}
	why, remedy := string(refusal.Objection), hint.Hint{}
	switch refusal.Objection {
	case Needed:
		why = "needed for the next run"
	case Pinned:
		remedy = hint.SnapshotUnpin.For(subject, refusal.Snapshot)
	case NoRecord:
		why = "kept because its record cannot be read"
		remedy = hint.SnapshotUnpin.For(subject, refusal.Snapshot)
	case Abandoned:
		why = "the only one with work that a restore left out"
		remedy = hint.Acknowledge.For(subject).With("--snapshot", refusal.Snapshot)
	default:
	}
	e := problem.Errorf(problem.CodeSnapshotProtected, "snapshot %s of %s is %s.", phrase.Snapshot(refusal.Snapshot), subject, why).
		Hint(hint.SnapshotList.For(subject))
	if !remedy.IsZero() {
		e = e.Hint(remedy)
	}
	return e
}
