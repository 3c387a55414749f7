package browse

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"path"
	"regexp"
	"slices"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/files/fileapi"
	"btrmesh/files/receipt"
	"btrmesh/internal/fail"
	"btrmesh/internal/parse"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
)

// Browser answers the file requests of the API. It reports the locations that it could not search
// with problem.NoteSilence, and as facts of its errors.
type Browser struct {
	Shares []Share
	Pools  []string  // mount points
	Root   bool      // the user may restore outside Pools
	Now    time.Time // in the zone of the times that users type

	// Subvolumes makes Restore create a subvolume for each whole share, if the destination is on btrfs.
	Subvolumes bool

	// Unavailable describes the pools whose shares and replicas may be missing from Shares.
	Unavailable []string

	Sandbox Sandbox
	Log     *slog.Logger // may be nil

	// Save keeps the present state of an absolute path in a snapshot, and returns its name. It may be nil.
	Save func(ctx context.Context, path string) (string, error)
	// CheckSaved fails unless the snapshots that Save takes have the entry at an absolute path. It may be nil.
	CheckSaved func(path string) error
	// Hold keeps retention from deleting the local snapshots that are listed afterwards. It may be nil.
	Hold func()
	// SaveResult takes another snapshot after a restore, so that the one from Save is not the newest. It must
	// be set if Save is.
	SaveResult func(ctx context.Context, path string) error
	// Saved reports whether a listed snapshot was recently taken only by Save or SaveResult. It may be nil.
	Saved func(origin btrfs.UUID) bool

	// Receipts has those of earlier restores. Receipt, which may be nil, gets the entries that this browser's restores create.
	Receipts receipt.Store
	Receipt  *receipt.Writer

	// Batch lists the restores to their original places that the caller performs in a row. A database and its journal
	// may be two of them.
	Batch []fileapi.RestoreFile

	isTrial bool // a restore only tests the bytes of one file
}

// history is the merged view of the snapshots that may have a path, during one request.
type history struct {
	browser   *Browser
	library   *library
	share     Share
	path      string      // the requested path within the share
	included  []inclusion // the shares that contribute snapshots
	holders   []*holder   // cheapest first
	snapshots []*snapshot // newest first
	byOrigin  map[btrfs.UUID]*snapshot
	standIns  map[string]nesting.Part // by the name of a snapshot, its part that contains the path
}

func newHistory(l *library, share Share, path string) *history {
	return &history{
		browser: l.browser, library: l, share: share, path: path,
		byOrigin: map[btrfs.UUID]*snapshot{}, standIns: map[string]nesting.Part{},
	}
}

// holder is a location during one request. Setting Err excludes it from further queries.
type holder struct {
	Location
	rank    int // index in history.holders
	shift   shift
	copies  map[btrfs.UUID]model.Snapshot
	skipped []string    // reasons for leaving out single snapshots
	unread  []*snapshot // those that it listed but could not read

	substitutes []*holder // see substitutesOf
}

// isInDoubt reports whether the copy of s may have damage that its mark does not name.
func (h *holder) isInDoubt(s *snapshot) bool {
	mark := h.copies[s.origin]
	return !mark.IsIntact() && (mark.Damage.More || len(mark.Damage.Files) == 0)
}

func (h *holder) has(s *snapshot) bool {
	_, ok := h.copies[s.origin]
	return ok && h.Err == nil
}

func (h *holder) skip(name, reason string) {
	h.skipped = append(h.skipped, skipReason(name, reason).String())
}

func skipReason(name, reason string) phrase.Text {
	return phrase.Sprintf("snapshot %s: %.300s", phrase.Snapshot(name), reason)
}

// gap describes the part of h that was not searched, or returns "".
func (h *holder) gap() phrase.Text {
	switch {
	case h.Err != nil:
		return phrase.Sprintf("%s was not searched: %s", phrase.Pool(h.Pool), phrase.Cause(h.Err).Clause())
	case len(h.skipped) > 0:
		count := quantity.Count(int64(len(h.skipped)), "snapshot")
		return phrase.Sprintf("%s in %s could not be searched (%s)", count, phrase.Pool(h.Pool), h.skipped[0])
	}
	return ""
}

// snapshot stands for all copies with one origin.
type snapshot struct {
	origin  btrfs.UUID
	name    string
	taken   time.Time
	record  model.Snapshot
	age     int       // its position in the history, in which the newest has the lowest
	holders []*holder // cheapest first

	isBatch     bool            // it has only deleted files
	isBackdated bool            // see markBackdated
	isEditNoted bool            // see provesAbsence
	hasTag      map[string]bool // by directory; see isIgnoredIn
}

// isLive reports whether s stands for the live share.
func (s *snapshot) isLive() bool { return s.name == "" }

// reader returns the cheapest holder that can be asked for s, or nil.
func (s *snapshot) reader() *holder {
	for _, at := range s.holders {
		if at.hasAll(s) {
			return at
		}
	}
	return nil
}

// isUnfinished reports whether s may mix two states of the share. Only its name selects it.
func (s *snapshot) isUnfinished() bool { return s.record.Provenance.Unfinished }

// isRejected reports whether a rollback gave up the work in s at the requested path.
func (h *history) isRejected(s *snapshot) bool {
	for folder, rollback := range h.share.FolderRollbacks {
		if nesting.Contains(folder, h.path) && rollback.Declines(h.share.Subvolumes[0], s.record) {
			return true
		}
	}
	return slices.ContainsFunc(h.included, func(in inclusion) bool { return in.shelf.rejected[s.origin] })
}

func newestFirst(a, b *snapshot) int { return cmp.Compare(a.age, b.age) }

// withHistory calls use with the history of a path, and then reports the gaps in it.
func withHistory[T any](ctx context.Context, b *Browser, given, cwd string, use func(*history) (T, error)) (T, error) {
	var none T
	places, err := b.resolveAnyForm(ctx, given, cwd)
	if err != nil {
		return none, err
	}
	h := newHistory(newLibrary(ctx, b), places[0].share, places[0].path)
	h.span(ctx, places)
	result, err := use(h)
	if ctx.Err() != nil {
		return none, ctx.Err()
	}
	if err == nil || isAboutRequest(err) {
		err = cmp.Or(h.settle(ctx), err)
	}
	if err == nil {
		h.noteGaps(ctx)
		return result, nil
	}
	return none, h.explain(err)
}

func (h *history) gaps() []phrase.Text {
	var gaps []phrase.Text
	for _, one := range h.silences() {
		gaps = append(gaps, phrase.Sprintf("%s: %s", one.Appliance, one.Reason))
	}
	return gaps
}

func (h *history) noteGaps(ctx context.Context) {
	for _, one := range h.silences() {
		problem.NoteSilence(ctx, one)
	}
}

// eachHolder queries the usable holders concurrently and excludes those that fail.
func (h *history) eachHolder(query func(*holder) error) {
	var all sync.WaitGroup
	for _, at := range h.holders {
		if at.Err == nil {
			all.Go(func() { at.Err = query(at) })
		}
	}
	all.Wait()
	for _, at := range h.holders {
		if at.isLate() {
			at.substitutes = h.substitutesOf(at)
			h.library.noteLate(at)
		}
	}
}

// snapshotName matches the names of snapshots.
var snapshotName = regexp.MustCompile(`^\d{8}T\d{6}(\.\d{3})?Z$`)

// isLatest reports whether a user's text selects the newest snapshot, whatever its time.
func isLatest(text string) bool { return text == "" || parse.IsLatest(text) }

// choose returns the named snapshot, or the one with the latest time that is not after the given time. It
// never substitutes another snapshot for one that was requested by name.
func (h *history) choose(text string) (*snapshot, error) {
	if part, isCovered := h.standIns[text]; isCovered {
		if s := h.byOrigin[part.Snapshot.Origin]; s != nil {
			return s, nil
		}
		return nil, problem.Errorf(problem.CodePartMissing, "no copy was found of the nested subvolume %s in snapshot %s.",
			shell.EscapePath(part.Path), phrase.Snapshot(text))
	}
	if s := h.named(text); s != nil {
		return s, nil
	}
	limit, err := parse.Moment(text, h.browser.Now)
	if err != nil {
		return nil, problem.Usage("cannot read the time %q: %v.", text, err)
	}
	if len(h.snapshots) == 0 {
		return nil, h.notFound()
	}
	finished := wholeSnapshots(h.finishedSnapshots())
	if len(finished) == 0 {
		return nil, onlyUnfinished(h.subject(), h.snapshots[0])
	}
	if isLatest(text) {
		return finished[0], nil
	}
	byTime := slices.SortedStableFunc(slices.Values(finished), func(a, b *snapshot) int { return b.taken.Compare(a.taken) })
	i := slices.IndexFunc(byTime, func(s *snapshot) bool { return !s.taken.After(limit) })
	if i < 0 || snapshotName.MatchString(text) {
		local := func(s *snapshot) string { return s.taken.In(h.browser.Now.Location()).Format(time.DateTime) }
		span := fmt.Sprintf("the snapshots range from %s to %s", local(byTime[len(byTime)-1]), local(byTime[0]))
		h.needAll()
		if snapshotName.MatchString(text) {
			return nil, fail.NoSnapshotAt(text, span)
		}
		return nil, fail.NoSnapshotBefore(text).Fact("%s", span)
	}
	return byTime[i], nil
}

// finishedSnapshots returns the snapshots that may be restored without being named, newest first.
func (h *history) finishedSnapshots() []*snapshot {
	return slices.DeleteFunc(slices.Clone(h.snapshots), (*snapshot).isUnfinished)
}

// chooseWhole is like choose, but refuses a batch.
func (h *history) chooseWhole(text string) (*snapshot, error) {
	s, err := h.choose(text)
	if err == nil && s.isBatch {
		return nil, onlyDeletedFiles(h.subject(), s)
	}
	return s, err
}

// named returns the snapshot that has a name in one of its holders, or nil.
func (h *history) named(name string) *snapshot {
	for _, s := range h.snapshots {
		if slices.ContainsFunc(s.holders, func(at *holder) bool { return at.copies[s.origin].Name == name }) {
			return s
		}
	}
	return nil
}

// subject returns the requested path as SHARE/PATH, for messages.
func (h *history) subject() string { return shell.EscapePath(path.Join(h.share.Name, h.path)) }

func (h *history) notFound() error {
	h.needAll()
	if len(h.snapshots) == 0 {
		return fail.NoSnapshotsFound(h.share.Name)
	}
	return h.explainAbsence(fail.FileNotFound(h.subject(), h.share.Name, path.Base(h.subject())), h.snapshots, nil)
}

// Snapshots lists the snapshots of a share in all locations, newest first.
func (b *Browser) Snapshots(ctx context.Context, req fileapi.FileRequest) ([]fileapi.FileSnapshot, error) {
	return withHistory(ctx, b, req.Path, req.Cwd, func(h *history) (list []fileapi.FileSnapshot, _ error) {
		h.needAll()
		for _, s := range wholeSnapshots(h.snapshots) {
			list = append(list, s.describe())
		}
		return list, nil
	})
}
