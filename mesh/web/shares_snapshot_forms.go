package web

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

// snapshotField offers a choice of snapshots by their local time.
func (s *Server) snapshotField(snapshots []control.Snapshot, to *string) *form.Field {
	f := &form.Field{
		Name: "snapshot", Label: "Restore point", Kind: form.SelectField, Read: form.Into(to, form.Verbatim),
		Codes: []string{problem.CodeSnapshotNotFound},
	}
	l := s.locale()
	for i, snap := range snapshots {
		label := say.Capital(l.whenAmong(len(snapshots), i, func(i int) time.Time { return snapshots[i].TakenAt }))
		switch pins := guardPins(snap); {
		case slices.ContainsFunc(pins, func(pin control.Pin) bool { return !pin.Routine }):
			label += " (before a mass change)"
		case len(pins) > 0:
			label += " (before a routine change)"
		}
		f.Options = append(f.Options, form.Option{Value: snap.Name, Label: label})
	}
	return f
}

func guardPins(snap control.Snapshot) (pins []control.Pin) {
	for _, c := range snap.Copies {
		pins = append(pins, seq.Filter(c.Pins, func(pin control.Pin) bool { return pin.Kind == control.PinGuard })...)
	}
	return pins
}

// describeSnapshot names the snapshot of a request by its local time.
func (s *Server) describeSnapshot(r *http.Request) (string, error) {
	share, name := param(r, "share"), param(r, "snapshot")
	all, err := s.API.Snapshots(r.Context(), control.ListSnapshots{Share: share})
	for _, snap := range all {
		if snap.Name == name {
			return "the restore point from " + s.locale().When(snap.TakenAt), nil
		}
	}
	return "", cmp.Or[error](err, problem.Errorf(problem.CodeSnapshotNotFound, "the restore point %q no longer exists.", name))
}

func pinFields(terms *control.PinTerms) []*form.Field {
	return []*form.Field{
		{
			Name: "for", Label: "Pin expires after", Default: "off", Help: "For example 30d or 6mo.",
			Read: form.Into(&terms.ForSeconds, input.SecondsOrOff),
		},
		{Name: "note", Label: "Note on the pin", Read: form.Into(&terms.Note, form.Trimmed)},
	}
}

func (s *Server) createSnapshot(r *http.Request) (*form.Form, error) {
	of, err := s.subjectNamed(r.Context(), param(r, "share"))
	if err != nil {
		return nil, err
	}
	req := control.CreateSnapshot{Share: of.Address}
	return &form.Form{
		Title: "Take a snapshot of " + of.Share, Button: "Take snapshot",
		Intro: []phrase.Text{"This adds a restore point now and starts copying it."},
		Fields: append([]*form.Field{
			form.Checkbox("pin", "Pin it, so that it is not deleted automatically", &req.Pin),
		}, pinFields(&req.PinTerms)...),
		Submit: func(ctx context.Context) (form.Outcome, error) {
			change, err := s.API.CreateSnapshot(ctx, req)
			if change.Unchanged {
				return pinOutcome("The share has not changed since its newest restore point", change), err
			}
			return pinOutcome("Added a restore point", change), err
		},
	}, nil
}

// pinOutcome says which copies of a snapshot are pinned, and offers to pin the others.
func pinOutcome(notice string, change control.SnapshotChange) form.Outcome {
	result := form.Outcome{Notice: phrase.Of(notice), Details: change.Warnings, Hints: change.Hints}
	for _, place := range change.PinnedIn {
		result.Details = append(result.Details, phrase.Sprintf("The next run pins it in %s too.", place))
	}
	if len(change.Hints) > 0 {
		result.Details = append(result.Details, "No run brings the pin to some copies, so pin them there.")
	}
	return result
}

func (s *Server) pinSnapshot(r *http.Request) (*form.Form, error) {
	what, err := s.describeSnapshot(r)
	req := control.PinSnapshot{Share: param(r, "share"), Snapshot: param(r, "snapshot")}
	return &form.Form{
		Title: "Pin " + what, Button: "Pin", Fields: pinFields(&req.PinTerms),
		Intro: []phrase.Text{"A pinned restore point is not deleted automatically. A share's pin reaches all of its places."},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			change, err := s.API.PinSnapshot(ctx, req)
			return pinOutcome("Pinned "+what, change), err
		},
	}, err
}

func (s *Server) unpinSnapshot(r *http.Request) (*form.Form, error) {
	what, err := s.describeSnapshot(r)
	req := control.UnpinSnapshot{Share: param(r, "share"), Snapshot: param(r, "snapshot")}
	return &form.Form{
		Title: "Unpin " + what + "?", Button: "Unpin",
		Intro: []phrase.Text{"It may then be deleted automatically, and a share's copies after 7 days. Until then, you can pin it again."},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			change, err := s.API.UnpinSnapshot(ctx, req)
			return form.Outcome{Notice: phrase.Sprintf("Unpinned %s", what), Details: change.Warnings, Hints: change.Hints}, err
		},
	}, err
}

func (s *Server) acknowledgeSnapshot(r *http.Request) (*form.Form, error) {
	what, err := s.describeSnapshot(r)
	firstStep, err := stepForAbsentDisk(err)
	if err != nil {
		return nil, err
	}
	req := control.Acknowledge{Shares: []string{param(r, "share")}, Snapshot: param(r, "snapshot")}
	f := oneButtonEverywhere("End the warning", "Ended the warning", s.API.Acknowledge, req, othersOfAcknowledgement)
	f.Title = "End the warning about " + cmp.Or(what, "this restore point") + "?"
	f.Intro = append(firstStep, "It may then be deleted automatically. Restore what you need from it first.")
	return f, nil
}

// stepForAbsentDisk turns the error about a disk that is away into the first sentence of a form, because a warning offers
// that form before the disk is back. It returns any other error.
func stepForAbsentDisk(err error) ([]phrase.Text, error) {
	if err != nil && problem.AsError(err).Code == problem.CodePoolAbsent {
		return []phrase.Text{"The disk with this restore point is away. Plug it in before you continue."}, nil
	}
	return nil, err
}

func (s *Server) deleteSnapshot(r *http.Request) (*form.Form, error) {
	what, err := s.describeSnapshot(r)
	if err != nil {
		return nil, err
	}
	req := control.DeleteSnapshots{Share: param(r, "share"), Snapshot: param(r, "snapshot")}
	intro := []phrase.Text{phrase.Sprintf("This deletes it on %s and cannot be undone. The other places keep theirs.", s.API.Name())}
	trial := req
	trial.Dry = dryRun
	if would, err := s.API.DeleteSnapshots(r.Context(), trial); err == nil { // submitting the form shows a refusal
		intro = slices.Concat(intro, s.locale().lostHistory(would.History), would.Warnings)
	}
	return &form.Form{
		Title: "Delete " + what + "?", Button: "Delete restore point", Danger: true, Intro: intro,
		Submit: func(ctx context.Context) (form.Outcome, error) { return s.deleteSnapshots(ctx, req) },
	}, nil
}

func (s *Server) deleteOlderSnapshots(r *http.Request) (*form.Form, error) {
	of, err := s.subjectNamed(r.Context(), param(r, "share"))
	if err != nil {
		return nil, err
	}
	req := control.DeleteSnapshots{Share: of.Address}
	return &form.Form{
		Title: "Delete old restore points of " + of.Share, Button: "Delete", Danger: true,
		Intro: []phrase.Text{"Pinned restore points stay, and so do those that the next copy needs. You will be asked to confirm."},
		Fields: []*form.Field{{
			Name: "before", Label: "Older than", Help: "For example 90 days ago or 2026-12-22.",
			Read: form.Into(&req.Before, form.Required), Codes: []string{problem.CodeUsage, problem.CodeSnapshotNotFound},
		}},
		Warn: func(ctx context.Context) ([]phrase.Text, error) {
			would, err := s.API.DeleteSnapshots(ctx, control.DeleteSnapshots{Share: req.Share, Before: req.Before, Dry: dryRun})
			count := quantity.Count(int64(len(would.Snapshots)), "restore point")
			warning := "This deletes " + count + " on " + s.API.Name() + " and cannot be undone."
			return slices.Concat([]phrase.Text{phrase.Of(warning)}, s.locale().lostHistory(would.History), would.Warnings), err
		},
		Submit: func(ctx context.Context) (form.Outcome, error) { return s.deleteSnapshots(ctx, req) },
	}, nil
}

func (s *Server) deleteSnapshots(ctx context.Context, req control.DeleteSnapshots) (form.Outcome, error) {
	change, err := s.API.DeleteSnapshots(ctx, req)
	return form.Outcome{
		Notice: phrase.Sprintf("Deleted %s", quantity.Count(int64(len(change.Snapshots)), "restore point")), Details: change.Warnings,
	}, err
}
