package web

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"btrmesh/internal/snapshot/model"
	"btrmesh/mesh/control"
	"btrmesh/state/task"
)

// sharePage shows a share of this appliance, or a copy that it holds.
type sharePage struct {
	subject
	shareContent
	Around   *subject   // the share in which it is nested
	Nested   []shareRow // the first rows of the tree
	Unlisted int64      // the nested subvolumes beyond those
	Moves    []shareMove
	Timeline timelineCard
	Places   []sharePlace
	Space    spaceCard
}

// shareContent is the part of the page for which other appliances are asked.
type shareContent struct {
	history      []control.Snapshot // newest first
	HistoryError *control.Error
	Files        fileBrowser
	Silent       []control.Silence
}

// shareMove is a button that changes where a share is live.
type shareMove struct{ Label, URL string }

const maxNestedRows = 20

func (s *Server) share(r *http.Request) (any, error) {
	all, err := s.subjects(r.Context())
	if err != nil {
		return nil, err
	}
	of, err := s.chooseSubject(all, param(r, "share"))
	if err != nil {
		return nil, err
	}
	appliances, err := s.API.Appliances(r.Context(), control.AppliancesRequest{})
	if err != nil {
		return nil, err
	}
	family := familyOf(all, of)
	content := s.openShares.content(r, s.revisionOf(family), func() shareContent { return s.loadShareContent(r, of) })
	shown := sharePageOf(s.locale(), all, of, content)
	shown.Places = withRemoteLinks(shown.Places, appliances)
	shown.Space = s.spaceOf(r.Context(), family, shown.Places)
	return shown, nil
}

func sharePageOf(l locale, all []subject, of subject, content shareContent) sharePage {
	shown := sharePage{subject: of, shareContent: content, Moves: movesOf(all, of), Places: l.placesOf(of, content.history)}
	if i := slices.IndexFunc(all, func(other subject) bool { return other.Address == of.Outer }); i >= 0 {
		shown.Around = &all[i]
	}
	nested := treeOf(familyOf(all, of))[1:]
	shown.Nested = nested[:min(len(nested), maxNestedRows)]
	shown.Unlisted = int64(len(nested) - len(shown.Nested))
	points := restorePoints{of, content.history, l}
	shown.Timeline = timelineCardOf(points, shown.Places, content.Files)
	return shown
}

// familyOf returns a subject and those that are nested in it.
func familyOf(all []subject, of subject) []subject {
	family := []subject{of}
	isMember := map[string]bool{of.Address: true}
	for _, other := range all {
		if isMember[other.Outer] {
			family = append(family, other)
			isMember[other.Address] = true
		}
	}
	return family
}

// loadShareContent records errors in the result, because the rest of the page is useful without it.
func (s *Server) loadShareContent(r *http.Request, of subject) (content shareContent) {
	if !of.hasHistory() {
		return content
	}
	ctx, silences := control.WithSilences(r.Context())
	var browsing sync.WaitGroup
	browsing.Go(func() { content.Files = s.browse(ctx, of, browseRequestOf(r)) })
	history, err := s.historyOf(ctx, of)
	browsing.Wait()
	content.history = history
	if err != nil {
		content.HistoryError = control.AsError(err)
	}
	content.Silent = silences()
	return content
}

func (s *Server) historyOf(ctx context.Context, of subject) ([]control.Snapshot, error) {
	if !of.hasHistory() {
		return nil, nil
	}
	return s.API.Snapshots(ctx, control.ListSnapshots{Share: of.Address})
}

// revisionOf returns a text that changes when the restore points or files of some subjects may have.
func (s *Server) revisionOf(family []subject) string {
	var revision strings.Builder
	for _, of := range family {
		fmt.Fprintln(&revision, of.Address, of.Path, of.Snapshots, of.Newest, of.Rollback, of.Standing())
		for _, t := range of.Tasks {
			fmt.Fprintln(&revision, t.Name, cmp.Or(t.Last, &control.Run{}).Number)
		}
		for _, c := range cmp.Or(of.Protection, &control.Protection{}).Copies {
			fmt.Fprintln(&revision, c.Appliance, c.Pool, c.State, c.Offline)
		}
	}
	for _, j := range s.jobs.list() {
		fmt.Fprintln(&revision, j.ID, j.Result() != nil)
	}
	return revision.String()
}

// movesOf returns the handover, failover or failback that applies to a subject.
func movesOf(all []subject, of subject) []shareMove {
	takeOver := func(label, action, from string) []shareMove {
		return []shareMove{{label, of.URL("do", action, "from", from, "shares", of.Share)}}
	}
	isSent := func(t control.Task) bool { return !t.LocalOnly && t.Target != of.Source }
	isOwn := func(other subject) bool { return other.Replica == nil && other.SourceID == of.SourceID }
	isWaiting := func(other subject) bool { return other.returnsThrough(of) }
	moved := of.movedTasks()
	switch {
	case of.Replica == nil && len(moved) > 0 && moved[0].Phase != task.HandingOver:
		moves := takeOver("Fail back", "failback", moved[0].Target)
		if moved[0].Phase != task.HandedOver {
			moves = append(moves, shareMove{"Leave for good", of.URL("do", "leave-shares", "to", moved[0].Target, "shares", of.Address)})
		}
		return moves
	case of.Path != "" && slices.ContainsFunc(of.tasksIn(task.Active), isSent):
		moves := []shareMove{{"Hand over", of.URL("do", "handover-shares", "shares", of.Address)}}
		if i := slices.IndexFunc(of.Tasks, func(t control.Task) bool { return t.StandIn }); i >= 0 {
			moves = append(moves, takeOver("Undo failover", "undo-failover", of.Tasks[i].Target)...)
		}
		return moves
	case slices.ContainsFunc(all, isWaiting):
		return takeOver("Fail back", "failback", of.SourceID.String())
	case of.canTakeOver() && !slices.ContainsFunc(all, isOwn):
		return takeOver("Fail over", "failover", of.SourceID.String())
	default:
		return nil
	}
}

// canTakeOver reports whether the subject is a replica that its source has written directly, into a btrfs pool.
func (of subject) canTakeOver() bool {
	return of.Replica != nil && !model.IsVault(of.Replica.Pool) &&
		of.Replica.State != control.StatePromoted && !of.Replica.Relayed
}

// returnsThrough reports whether the share has moved to the source of a replica of the same name.
func (of subject) returnsThrough(replica subject) bool {
	movedThere := func(t control.Task) bool { return t.Target == replica.Source }
	return of.Replica == nil && of.Share == replica.Share && replica.canTakeOver() && slices.ContainsFunc(of.movedTasks(), movedThere)
}

// Schedule returns the task that runs most often, or nil if none runs.
func (of subject) Schedule() *control.Task {
	active := of.tasksIn(task.Active)
	if len(active) == 0 {
		return nil
	}
	return new(slices.MinFunc(active, func(a, b control.Task) int { return cmp.Compare(a.EverySeconds, b.EverySeconds) }))
}

// CanRollBack reports whether the subject is a share that is live here, or was deleted.
func (of subject) CanRollBack() bool {
	isLiveElsewhere := len(of.movedTasks()) > 0 && len(of.tasksIn(task.Active)) == 0
	return of.Replica == nil && len(of.currentTasks()) > 0 && !isLiveElsewhere
}
