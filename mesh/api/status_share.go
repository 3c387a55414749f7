package api

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/spelling"
	"btrmesh/mesh/commands/snapshots"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/text/apiview"
)

// measureTime limits the time that the status of a share spends on its size.
const measureTime = 4 * time.Second

var errNotMeasurable = errors.New("this appliance has no copy")

// subjectOfStatus returns the shares that a request selects, or none if it is about an appliance or everything.
// The name of an appliance wins over that of a share, which wins over a prefix of the former.
func (a *API) subjectOfStatus(ctx context.Context, st control.Status, req control.StatusRequest) ([]control.ShareStatus, error) {
	if req.Share != "" {
		return a.findAnyShare(ctx, st, req.Share)
	}
	isAppliance := slices.ContainsFunc(st.Appliances, func(p control.Appliance) bool { return p.Name == req.Appliance })
	if req.Appliance == "" || isAppliance {
		return nil, nil
	}
	shares, noShare := a.findAnyShare(ctx, st, req.Appliance)
	if noShare == nil || problem.AsError(noShare).Code == problem.CodeAmbiguous {
		return shares, noShare
	}
	_, noAppliance := problem.Find("appliance", req.Appliance, st.Appliances, func(p control.Appliance) string { return p.Name })
	if noAppliance == nil || problem.AsError(noAppliance).Code == problem.CodeAmbiguous {
		return nil, noAppliance
	}
	var names []string
	for _, p := range st.Protection {
		names = append(names, p.Share)
	}
	for _, p := range st.Appliances {
		names = append(names, p.Name)
	}
	e := problem.Errorf(problem.CodeApplianceNotFound, "there is no share or appliance %q.", req.Appliance)
	if near := problem.Nearest(req.Appliance, names); near != "" {
		e.Msg += phrase.Sprintf(" Did you mean %s?", near)
	}
	return nil, e.Hint(hint.ShareList.Switch("--all")).Hint(hint.ApplianceList)
}

// findAnyShare resolves a local share, or else the shares of the mesh that are called SHARE, POOL:SHARE or
// SHARE@SOURCE.
func (a *API) findAnyShare(ctx context.Context, st control.Status, given string) ([]control.ShareStatus, error) {
	pool, share, notLocal := a.FindShare(ctx, given)
	if notLocal == nil {
		return []control.ShareStatus{{Appliance: a.Name(), Pool: pool.Name, Share: share.Name}}, nil
	}
	var found []control.ShareStatus
	for _, p := range st.AllShares() {
		names := []string{p.Share, p.Pool + ":" + p.Share, p.Share + "@" + p.Appliance}
		for _, c := range p.Copies {
			names = append(names, c.Replica)
		}
		if spelling.Contains(names, path.Clean(given)) {
			found = append(found, control.ShareStatus{Appliance: p.Appliance, Pool: p.Pool, Share: p.Share})
		}
	}
	if len(found) == 0 {
		return nil, notLocal
	}
	return found, nil
}

// statusOfShares returns the parts of st that concern some shares, with their sizes and histories.
func (a *API) statusOfShares(ctx context.Context, st control.Status, shares []control.ShareStatus) (control.Status, error) {
	for i, s := range shares {
		shares[i].Routine = a.shownRoutine(s.Appliance, s.Pool, s.Share)
	}
	named := sharetree.Arrange(shares, func(s control.ShareStatus) (string, string) { return s.Appliance + ":" + s.Pool, s.Share })
	has := func(appliance, pool, share string) bool { return named.At(appliance+":"+pool, share).IsCovered() }
	st.Protection = seq.Filter(st.Protection, func(p control.Protection) bool { return has(p.Appliance, p.Pool, p.Share) })
	st.Unprotected = seq.Filter(st.Unprotected, func(p control.Protection) bool { return has(p.Appliance, p.Pool, p.Share) })
	st.Send = seq.Filter(st.Send, func(t control.Task) bool { return has(a.Name(), t.Pool, t.Share) })
	st.MeshTasks = seq.Filter(st.MeshTasks, func(t control.MeshTask) bool { return has(t.Appliance, t.Pool, t.Share) })
	subjects := subjectsOf(st)
	st.Receive = seq.Filter(st.Receive, func(r control.Replica) bool { return subjects[r.Address] || subjects[r.Name] })
	concerns := func(subject, level string) bool { return subjects[subject] || (subject == "" && level != control.Note) }
	st.Warnings = seq.Filter(st.Warnings, func(w control.Condition) bool { return concerns(w.Subject, w.Level) })
	st.Causes = seq.Filter(st.Causes, func(c control.Cause) bool {
		isAffected := func(p control.Protection) bool { return slices.Contains(c.Shares, p.Share) }
		hasMoved := func(t control.Task) bool { // such a share is not assessed
			return t.ShareLeft && slices.Contains(c.Shares, t.Share)
		}
		return concerns(c.Subject, c.Level) || slices.ContainsFunc(st.Protection, isAffected) || slices.ContainsFunc(st.Send, hasMoved)
	})
	tree := sharetree.Of(a.svc.Inventory.Current())
	all := health.AssessTree(tree, a.Now())
	isNamed := func(p health.Protection) bool { return has(a.Peers.NameOf(p.Share.Appliance), p.PoolName, p.Name) }
	assessed := seq.Filter(all, isNamed)
	paused := seq.Filter(health.PausedShares(tree, all, a.Now()), isNamed)
	health.MarkWholes(assessed) // a part that was named stands for itself
	st.Verdict = apiview.Verdict(assessed)
	switch {
	case len(st.Protection) == 0 && len(paused) > 0:
	case len(st.Protection) == 0:
		st.Verdict.Text = shares[0].Share + " is not replicated"
	case st.Verdict.Level == "" && !st.Verdict.Away && len(shares) == 1 && st.Protection[0].Share == shares[0].Share:
		st.Verdict.Text = shares[0].Share + " is safe"
	default:
		st.Verdict.Headline = apiview.Headline(assessed)
	}
	st.Verdict = a.svc.View.WithPaused(st.Verdict, assessed, paused)
	outline := sharetree.Arrange(st.Shown(), func(p control.Protection) (string, string) { return p.Appliance + ":" + p.Pool, p.Share })
	for _, share := range shares {
		parts := outline.At(share.Appliance+":"+share.Pool, share.Share).All()
		described, err := a.describeShare(ctx, share, parts)
		if err != nil {
			return st, err
		}
		st.Shares = append(st.Shares, described)
	}
	return st, nil
}

// subjectsOf returns the subjects of the conditions that can affect the shares and tasks in st.
func subjectsOf(st control.Status) map[string]bool {
	var names []string
	for _, p := range st.Protection {
		names = append(names, p.Appliance, p.Pool, p.Pool+":"+p.Share, p.Appliance+":"+p.Pool+":"+p.Share)
		for _, c := range p.Copies {
			names = append(names, c.Appliance, c.Pool, c.Replica, c.Appliance+":"+c.Pool)
		}
	}
	for _, t := range st.Send {
		names = append(names, t.Name, t.Target)
	}
	subjects := map[string]bool{}
	for _, name := range names {
		subjects[name] = name != ""
	}
	return subjects
}

// describeShare adds the size and the history. parts are the assessments of the share and its nested subvolumes.
func (a *API) describeShare(ctx context.Context, share control.ShareStatus, parts []control.Protection) (control.ShareStatus, error) {
	subjects, err := a.historySubjects(ctx, share, parts)
	if err != nil {
		return share, err
	}
	var history []control.Snapshot
	for _, subject := range subjects {
		listing, err := a.svc.Snapshots.History(ctx, subject)
		if err != nil {
			problem.NoteSilence(ctx, problem.Silence{Appliance: a.Name(), Pool: share.Pool, Reason: phrase.Cause(err)})
			continue
		}
		history = append(history, a.svc.View.Snapshots(noteGaps(ctx, listing))...)
	}
	share.Span, share.Places = spansOf(history)
	bytes, err := a.measure(ctx, share, parts)
	if err != nil {
		a.Log.Debug("share not measured", "share", share.Share, "err", err) // the answer says that the size is unknown
		return share, nil
	}
	share.SizeBytes = &bytes
	return share, nil
}

// historySubjects returns the tasks of a local share, or the local replicas of another appliance's.
func (a *API) historySubjects(ctx context.Context, share control.ShareStatus, parts []control.Protection) ([]snapshots.Subject, error) {
	if share.Appliance == a.Name() {
		subject, err := a.findSubject(ctx, share.Pool+":"+share.Share)
		if err != nil && problem.AsError(err).Exit == problem.ExitNotFound { // it has no task
			return nil, nil
		}
		return []snapshots.Subject{subject}, err
	}
	var subjects []snapshots.Subject
	for _, p := range seq.Filter(parts, func(p control.Protection) bool { return p.Share == share.Share }) {
		for _, c := range a.localCopies(p) {
			r, err := a.findReplica(ctx, c.Replica)
			if err != nil {
				return nil, err
			}
			subjects = append(subjects, snapshots.OfReplica(r))
		}
	}
	return subjects, nil
}

func (a *API) localCopies(p control.Protection) []control.Copy {
	return seq.Filter(p.Copies, func(c control.Copy) bool { return c.Appliance == a.Name() && !c.Offline })
}

func (a *API) measure(ctx context.Context, share control.ShareStatus, parts []control.Protection) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, measureTime)
	defer cancel()
	if !slices.ContainsFunc(parts, func(p control.Protection) bool { return p.Share == share.Share }) {
		parts = append(parts, control.Protection{Appliance: share.Appliance, Pool: share.Pool, Share: share.Share})
	}
	var total int64
	for _, p := range parts {
		bytes, err := a.measurePart(ctx, p)
		if err != nil {
			return 0, err
		}
		total += bytes
	}
	return total, nil
}

func (a *API) measurePart(ctx context.Context, p control.Protection) (int64, error) {
	if pool, known := a.Engine.Pools.Named(p.Pool); known && p.Appliance == a.Name() {
		return a.svc.Snapshots.ShareSize(ctx, pool, p.Share)
	}
	copies := a.localCopies(p)
	if len(copies) == 0 {
		return 0, errNotMeasurable
	}
	r, err := a.findReplica(ctx, copies[0].Replica)
	if err != nil {
		return 0, err
	}
	return a.svc.Snapshots.ReplicaSize(ctx, r)
}

// spansOf sums up the snapshots that have no known problem, overall and by place.
func spansOf(history []control.Snapshot) (control.Span, []control.PlaceSpan) {
	var overall control.Span
	places := []control.PlaceSpan{}
	counted := map[string]bool{}
	for _, s := range history {
		for _, c := range seq.Filter(s.Copies, func(c control.SnapshotCopy) bool { return c.Problem == "" }) {
			i := slices.IndexFunc(places, func(p control.PlaceSpan) bool { return p.Appliance == c.Appliance && p.Pool == c.Pool })
			if i < 0 {
				i = len(places)
				places = append(places, control.PlaceSpan{Appliance: c.Appliance, Pool: c.Pool})
			}
			places[i].Span = extended(places[i].Span, s.TakenAt)
			if !counted[s.Name] {
				counted[s.Name] = true
				overall = extended(overall, s.TakenAt)
			}
		}
	}
	slices.SortFunc(places, func(x, y control.PlaceSpan) int {
		return strings.Compare(x.Appliance+":"+x.Pool, y.Appliance+":"+y.Pool)
	})
	return overall, places
}

func extended(span control.Span, taken time.Time) control.Span {
	if span.Snapshots == 0 || taken.Before(span.OldestAt) {
		span.OldestAt = taken
	}
	if taken.After(span.NewestAt) {
		span.NewestAt = taken
	}
	span.Snapshots++
	return span
}
