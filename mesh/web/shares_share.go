package web

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/remedy"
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
	Folders  *foldersCard

	RoutineLimit int64 // see routineLimit
}

// shareContent is the part of the page for which other appliances are asked.
type shareContent struct {
	history      []control.Snapshot // newest first
	HistoryError *problem.Error
	Files        fileBrowser
	Silent       []problem.Silence // the places that should have answered
	Away         []problem.Silence // those that are away as planned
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
	content := s.openShares.content(r, s.revisionOf(family), func() shareContent { return s.loadShareContent(r, all, family) })
	shown := sharePageOf(s.locale(), all, of, content)
	shown.Places = withRemoteLinks(shown.Places, s.withOwnedRoots(appliances))
	shown.Space = s.spaceOf(r.Context(), family, shown.Places)
	shown.Folders = s.foldersOf(of, shown.Places, param(r, sizesParam))
	shown.RoutineLimit = of.routineLimit()
	return shown, nil
}

func sharePageOf(l locale, all []subject, of subject, content shareContent) sharePage {
	shown := sharePage{subject: of, shareContent: content, Moves: movesOf(of), Places: l.placesOf(of, content.history)}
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
func (s *Server) loadShareContent(r *http.Request, all, family []subject) (content shareContent) {
	of := family[0]
	if !of.hasHistory() {
		return content
	}
	ctx, silences := problem.WithSilences(r.Context())
	var browsing sync.WaitGroup
	browsing.Go(func() { content.Files = s.browse(ctx, of, browseRequestOf(r)) })
	history, err := s.historyOf(ctx, all, of)
	browsing.Wait()
	content.history = history
	if err != nil {
		content.HistoryError = problem.AsError(err)
	}
	content.Silent, content.Away = sortSilences(family, silences())
	return content
}

// historyOf returns the restore points of one of all subjects, newest first. After a failover, they go on with those of the copy
// that has become the share.
func (s *Server) historyOf(ctx context.Context, all []subject, of subject) ([]control.Snapshot, error) {
	if !of.hasHistory() {
		return nil, nil
	}
	history, err := s.API.Snapshots(ctx, control.ListSnapshots{Share: of.Address})
	if err != nil {
		return nil, err
	}
	for _, former := range seq.Filter(all, of.wasMadeFrom) {
		earlier, err := s.API.Snapshots(ctx, control.ListSnapshots{Share: former.Address})
		if err != nil {
			return history, err
		}
		history = append(history, seq.Filter(earlier, func(snap control.Snapshot) bool {
			return !slices.ContainsFunc(history, func(known control.Snapshot) bool { return known.Name == snap.Name })
		})...)
		slices.SortStableFunc(history, func(a, b control.Snapshot) int { return b.TakenAt.Compare(a.TakenAt) })
	}
	return history, nil
}

// wasMadeFrom reports whether a failover has made the share from a replica.
func (of subject) wasMadeFrom(other subject) bool {
	return of.Replica == nil && other.Replica != nil && other.Pool == of.Pool && other.Replica.PromotedAs == of.Share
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
			fmt.Fprintln(&revision, c.Appliance, c.Pool, c.Health.State, c.Health.Reason)
		}
	}
	for _, j := range s.jobs.list() {
		fmt.Fprintln(&revision, j.ID, j.Result() != nil)
	}
	return revision.String()
}

func movesOf(of subject) (moves []shareMove) {
	for _, move := range of.Moves {
		r := remedy.Of(move)
		_, query, _ := strings.Cut(r.Path, "?")
		moves = append(moves, shareMove{strings.TrimSuffix(r.Label, "…"), shareURL(of.Address) + "?" + query})
	}
	return moves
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
