package browse

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/internal/fail"
	"btrmesh/internal/parse"
	"btrmesh/mesh/control"
)

// Browser answers the file requests of the API. It reports the locations that it could not search
// with control.NoteSilence, and as facts of its errors.
type Browser struct {
	Shares []Share
	Pools  []string  // mount points
	Root   bool      // the user may restore outside Pools
	Now    time.Time // in the zone of the times that users type

	// Subvolumes makes Restore create a subvolume for each whole share, if the destination is on btrfs.
	Subvolumes bool

	// Unavailable describes the pools whose shares and replicas may be missing from Shares.
	Unavailable []string
}

// history is the merged view of a share's snapshots during one request.
type history struct {
	browser   *Browser
	share     Share
	path      string      // the requested path within the share
	holders   []*holder   // cheapest first
	snapshots []*snapshot // newest first
	byOrigin  map[btrfs.UUID]*snapshot
}

// holder is a location during one request. Setting Err excludes it from further queries.
type holder struct {
	Location
	rank    int // index in history.holders
	copies  map[btrfs.UUID]Snapshot
	skipped []string // reasons for leaving out single snapshots
}

func (h *holder) has(s *snapshot) bool {
	_, ok := h.copies[s.origin]
	return ok && h.Err == nil
}

func (h *holder) skip(name, reason string) {
	h.skipped = append(h.skipped, fmt.Sprintf("snapshot %s: %.300s", name, reason))
}

// gap describes the part of h that was not searched, or returns "".
func (h *holder) gap() string {
	switch {
	case h.Err != nil:
		return fmt.Sprintf("pool %s was not searched: %s", h.Pool, strings.TrimSuffix(h.Err.Error(), "."))
	case len(h.skipped) > 0:
		count := control.Count(int64(len(h.skipped)), "snapshot")
		return fmt.Sprintf("%s in pool %s could not be searched (%s)", count, h.Pool, h.skipped[0])
	}
	return ""
}

// snapshot stands for all copies with one origin.
type snapshot struct {
	origin  btrfs.UUID
	name    string
	taken   time.Time
	holders []*holder // cheapest first
}

func newestFirst(a, b *snapshot) int {
	return cmp.Or(b.taken.Compare(a.taken), strings.Compare(b.name, a.name), slices.Compare(b.origin[:], a.origin[:]))
}

// withHistory calls use with the history of a path, and then reports the gaps in it.
func withHistory[T any](ctx context.Context, b *Browser, given, cwd string, use func(*history) (T, error)) (T, error) {
	var none T
	share, rel, err := b.resolve(given, cwd)
	if err != nil {
		return none, err
	}
	h := &history{browser: b, share: share, path: rel, byOrigin: map[btrfs.UUID]*snapshot{}}
	h.load(ctx)
	result, err := use(h)
	if ctx.Err() != nil {
		return none, ctx.Err()
	}
	if err == nil {
		h.noteGaps(ctx)
		return result, nil
	}
	explained := control.AsError(err)
	for _, at := range h.holders {
		if gap := at.gap(); gap != "" {
			explained = explained.Fact("%s: %s", at.Appliance, gap)
		}
	}
	return none, explained
}

func (h *history) noteGaps(ctx context.Context) {
	for _, at := range h.holders {
		if gap := at.gap(); gap != "" {
			control.NoteSilence(ctx, control.Silence{Appliance: at.Appliance, Pool: at.Pool, Reason: gap})
		}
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
}

func (h *history) load(ctx context.Context) {
	for i, l := range h.share.Locations(ctx) {
		h.holders = append(h.holders, &holder{Location: l, rank: i, copies: map[btrfs.UUID]Snapshot{}})
	}
	h.eachHolder(func(at *holder) error {
		list, err := at.Store.Snapshots(ctx)
		for _, s := range list {
			if s.Problem != "" {
				at.skip(s.Name, s.Problem)
			} else {
				at.copies[s.Origin] = s
			}
		}
		return err
	})
	for _, at := range h.holders {
		for origin, c := range at.copies {
			s := h.byOrigin[origin]
			if s == nil {
				s = &snapshot{origin: origin, name: c.Name, taken: c.Taken}
				h.byOrigin[origin], h.snapshots = s, append(h.snapshots, s)
			}
			s.holders = append(s.holders, at)
		}
	}
	slices.SortFunc(h.snapshots, newestFirst)
}

// snapshotName matches the names of snapshots.
var snapshotName = regexp.MustCompile(`^\d{8}T\d{6}(\.\d{3})?Z$`)

// choose returns the named snapshot, or the newest that is not after the given time. It never
// substitutes another snapshot for one that was requested by name.
func (h *history) choose(text string) (*snapshot, error) {
	for _, s := range h.snapshots {
		if slices.ContainsFunc(s.holders, func(at *holder) bool { return at.copies[s.origin].Name == text }) {
			return s, nil
		}
	}
	limit, err := parse.Moment(text, h.browser.Now)
	if err != nil {
		return nil, control.Usage("cannot read the time %q: %v.", text, err)
	}
	if len(h.snapshots) == 0 {
		return nil, h.notFound()
	}
	i := slices.IndexFunc(h.snapshots, func(s *snapshot) bool { return !s.taken.After(limit) })
	if i < 0 || snapshotName.MatchString(text) {
		local := func(s *snapshot) string { return s.taken.In(h.browser.Now.Location()).Format(time.DateTime) }
		span := fmt.Sprintf("the snapshots range from %s to %s", local(h.snapshots[len(h.snapshots)-1]), local(h.snapshots[0]))
		return nil, fail.NoSnapshotAt(text, span)
	}
	return h.snapshots[i], nil
}

// subject returns the requested path as SHARE/PATH, for messages.
func (h *history) subject() string { return control.EscapePath(path.Join(h.share.Name, h.path)) }

func (h *history) notFound() error {
	if len(h.snapshots) == 0 {
		return fail.NoSnapshotsFound(h.share.Name)
	}
	return fail.FileNotFound(h.subject(), h.share.Name, path.Base(h.subject()))
}

// Snapshots lists the snapshots of a share in all locations, newest first.
func (b *Browser) Snapshots(ctx context.Context, req control.FileRequest) ([]control.FileSnapshot, error) {
	return withHistory(ctx, b, req.Path, req.Cwd, func(h *history) (list []control.FileSnapshot, _ error) {
		for _, s := range h.snapshots {
			list = append(list, s.describe())
		}
		return list, nil
	})
}
