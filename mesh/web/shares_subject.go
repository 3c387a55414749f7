package web

import (
	"context"
	"slices"

	"btrmesh/internal/fail"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/state/task"
)

// subject is a share of this appliance, or a replica that it holds.
type subject control.ShareOverview

// subjectOf returns the address of the share that a task sends, or of the replica that it forwards.
func subjectOf(t control.Task, replicas []control.Replica) string {
	for _, r := range replicas {
		if r.Pool == t.Pool && r.Name == t.Share {
			return r.Address
		}
	}
	return t.Pool + ":" + t.Share
}

// subjects lists the shares and replicas. Each is followed by those nested in it.
func (s *Server) subjects(ctx context.Context) ([]subject, error) {
	overviews, err := s.API.ShareOverviews(ctx, control.None{})
	all := make([]subject, len(overviews))
	for i, one := range overviews {
		all[i] = subject(one)
	}
	return all, err
}

// subjectNamed returns the subject that an address or another name selects.
func (s *Server) subjectNamed(ctx context.Context, name string) (subject, error) {
	all, err := s.subjects(ctx)
	if err != nil {
		return subject{}, err
	}
	return s.chooseSubject(all, name)
}

func (s *Server) chooseSubject(all []subject, name string) (subject, error) {
	for _, selects := range []func(subject) bool{
		func(of subject) bool { return of.Address == name },
		func(of subject) bool { return slices.Contains(of.otherNames(), name) },
		func(of subject) bool { return of.Share == name },
	} {
		found := seq.Filter(all, selects)
		if len(found) == 0 {
			continue
		}
		var addresses []string
		isOneShare := true
		for _, of := range found {
			addresses = append(addresses, of.Address)
			isOneShare = isOneShare && of.Replica != nil && of.SourceID == found[0].SourceID
		}
		if len(found) > 1 && !isOneShare {
			return subject{}, fail.AmbiguousShare(name, addresses)
		}
		return found[0], nil
	}
	return subject{}, problem.Errorf(problem.CodeShareNotFound, "there is no share %q on %s.", name, s.API.Name())
}

// otherNames returns the names that commands accept besides the address.
func (of subject) otherNames() (names []string) {
	for _, t := range of.Tasks {
		names = append(names, t.Name)
	}
	if r := of.Replica; r != nil {
		byID := r.Share + "@" + r.SourceID.Short()
		return append(names, r.Name, r.Name+":"+r.Pool, byID, byID+":"+r.Pool)
	}
	if of.Path != "" {
		names = append(names, of.Path)
	}
	return append(names, of.Share)
}

// URL returns the page of the subject, with a query of alternating names and values.
func (of subject) URL(query ...string) string { return link(shareURL(of.Address), query...) }

func (of subject) hasHistory() bool { return of.Replica != nil || len(of.Tasks) > 0 }

func (of subject) tasksIn(phases ...task.Phase) []control.Task {
	return seq.Filter(of.Tasks, func(t control.Task) bool { return slices.Contains(phases, t.Phase) })
}

// currentTasks omits the archived tasks.
func (of subject) currentTasks() []control.Task {
	return seq.Filter(of.Tasks, func(t control.Task) bool { return t.Phase != task.Archived })
}

// movedTasks returns the tasks whose targets have taken over the share, or are about to.
func (of subject) movedTasks() []control.Task {
	return seq.Filter(of.Tasks, func(t control.Task) bool { return t.ShareLeft })
}

// stateMassChange is the state of a share whose alarm matters more than the state of any copy.
const stateMassChange = "mass_change"

// standing is a state in the owner's words.
type standing struct {
	Tone tone
	Word string
}

// Standing says how well the subject is protected.
func (of subject) Standing() standing {
	p, moved := of.Protection, of.movedTasks()
	switch {
	case of.Replica != nil && of.Replica.Health.State.Compare(copystate.Copying) > 0 && (p == nil || p.State != stateMassChange):
		return standingOf(of.Replica.Health.State)
	case p != nil && p.Level != "":
		word, t := problemOf(*p)
		return standing{t, word}
	case len(moved) > 0 && len(of.tasksIn(task.Active)) == 0:
		return standing{idle, "Handed over to " + moved[0].Target}
	case p != nil && p.State == control.ShareAway:
		return standing{idle, "Waiting for its disk"}
	case p != nil && p.State == control.SharePaused:
		return standing{warn, "Paused"}
	case p != nil:
		return standing{good, "Safe"}
	case of.Replica != nil:
		return standing{idle, "Not updated"}
	case of.Path == "":
		return standing{idle, "Unavailable"}
	case len(of.tasksIn(task.Active)) > 0:
		return standing{warn, "Local snapshots only"}
	case len(of.currentTasks()) > 0:
		return standing{warn, "Paused"}
	case of.Excluded:
		return standing{idle, "Left out"}
	default:
		return standing{warn, "Not protected"}
	}
}

// hasProblem reports whether a subject that is meant to be protected is not safe, or has a copy with a problem.
func (of subject) hasProblem() bool {
	t := of.Standing().Tone
	isUnwell := t == warn || t == bad || (of.Replica == nil && of.Protection != nil && hasTroubledCopy(*of.Protection))
	return isUnwell && (of.Protection != nil || !of.CanProtect())
}

// CanProtect reports whether the subject is a live share that no task copies.
func (of subject) CanProtect() bool {
	copies := func(t control.Task) bool { return !t.LocalOnly }
	hasPolicy := of.Protection != nil && of.Protection.WantedCopies > 0
	return of.Path != "" && !hasPolicy && !slices.ContainsFunc(of.currentTasks(), copies)
}

// restoreURL leads to the form that restores a snapshot as a new share.
func (of subject) restoreURL(snap control.Snapshot) string {
	if !of.hasHistory() {
		return ""
	}
	return of.URL("do", "restore", "snapshot", snap.Name)
}
