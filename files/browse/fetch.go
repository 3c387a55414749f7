package browse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/fail"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
)

// maxStubs limits the placeholders that a peer can report for one tree.
const maxStubs = 100_000

var errMarked = errors.New("verification found the file damaged")

// sourcesOf returns the copies from which chosen can be read, best first. A file may also come
// from another snapshot in which it is identical, which can make a transfer unnecessary.
func sourcesOf(chosen sighting, all []sighting) []sighting {
	sources := slices.DeleteFunc(slices.Clone(all), func(s sighting) bool { return s.snapshot != chosen.snapshot })
	if !chosen.Entry.IsDir() {
		for _, v := range groupIdentical(all) {
			if slices.ContainsFunc(v, func(s sighting) bool { return s.snapshot == chosen.snapshot && s.holder == chosen.holder }) {
				sources = v
			}
		}
	}
	slices.SortStableFunc(sources, func(a, b sighting) int { return a.holder.rank - b.holder.rank })
	sources = append(sources, lateCopiesOf(chosen)...)
	if chosen.Entry.IsDir() {
		sources = slices.DeleteFunc(sources, func(s sighting) bool { return s.filter() != chosen.filter() })
	}
	var trusted, suspect []sighting
	for _, s := range slices.CompactFunc(sources, func(a, b sighting) bool { return a.inode() == b.inode() }) {
		if s.holder.copies[s.Snapshot].IsIntact() {
			trusted = append(trusted, s)
		} else {
			suspect = append(suspect, s)
		}
	}
	return append(trusted, suspect...)
}

// fetched is the outcome of a fetch.
type fetched struct {
	holders  []*holder // that supplied data
	failures []string
	stubs    map[string]bool // the placeholders of nested subvolumes
	Skipped

	interrupted bool // the fetch failed, but not because of damage or the sink
}

// Skipped describes the damage that a restore left out.
type Skipped struct {
	Files []string // escaped as by shell.EscapePath, and sorted
	More  bool     // there is known damage that was not left out

	Unnamed []btrfs.GapFolder // counts the files that Files omits; the paths are not adjusted
}

// SkippedGaps returns the files that a restore lacks because their source could not read them.
func SkippedGaps(gaps btrfs.Gaps) Skipped { return Skipped{Files: gaps.Files(), Unnamed: gaps.Unnamed} }

// Explain returns the error of the restore.
func (s Skipped) Explain(restored string) *problem.Error {
	return fail.FilesSkipped(restored, s.Files, btrfs.Gaps{Unnamed: s.Unnamed}.Count(), s.More)
}

// IsZero reports whether the restore was complete.
func (s Skipped) IsZero() bool { return len(s.Files) == 0 && len(s.Unnamed) == 0 && !s.More }

// Paths returns Files without escapes.
func (s Skipped) Paths() []string {
	var paths []string
	for _, file := range s.Files {
		paths = append(paths, shell.UnescapePath(file))
	}
	return paths
}

// Below returns s for a tree that was restored at dir.
func (s Skipped) Below(dir string) Skipped {
	moved := Skipped{More: s.More, Unnamed: s.Unnamed}
	for _, file := range s.Files {
		moved.Files = append(moved.Files, path.Join(shell.EscapePath(dir), file))
	}
	return moved
}

// Add includes the damage of another part of the restore.
func (s *Skipped) Add(other Skipped) {
	s.Files = append(s.Files, other.Files...)
	s.Unnamed = append(s.Unnamed, other.Unnamed...)
	s.More = s.More || other.More
}

// fetch sends a file or tree to sink and calls progress after each step. When a copy fails, the next
// continues at the same position. If all copies fail at one place, the fetch fails, unless discard is set
// and the place is a damaged file. discard then removes the file that the sink has begun.
func (s selection) fetch(ctx context.Context, sink filetree.Sink, progress, discard func() error) (fetched, error) {
	output := &watchedSink{sink: sink, progress: progress}
	filter := &damageFilter{
		Validator: filetree.NewValidator(s.sources[0].Entry, output), stubs: map[string]bool{}, skipped: map[string]bool{},
		refused: map[string]bool{}, root: s.history.path, each: s.each,
	}
	filter.resuming, _ = sink.(resumingSink)
	result := fetched{stubs: filter.stubs}
	var failuresHere []string
	damagedHere := false
	for turn := 0; ; turn++ {
		source := s.sources[turn%len(s.sources)]
		from := filter.Position()
		filter.marked, _ = s.history.damageOf(source)
		query := ReadQuery{Snapshot: source.Snapshot, Path: s.history.path, From: from, Stubs: true, Each: s.each}
		err := cmp.Or(source.holder.Store.Read(ctx, query, filter), filter.End())
		reached := filter.Position()
		if reached != from {
			failuresHere = nil
			damagedHere = false
		}
		if suppliedData := reached != from && reached != (filetree.Position{Path: s.history.path}); suppliedData || err == nil {
			result.holders = append(result.holders, source.holder)
		}
		if fatal := cmp.Or(ctx.Err(), output.err); fatal != nil {
			return fetched{}, fatal
		}
		if errors.Is(err, errHaveData) {
			turn-- // the same copy continues
			continue
		}
		if err == nil {
			result.Skipped = s.skipped(filter)
			return result, nil
		}
		failure := shell.EscapePath(fmt.Sprintf("the copy on %s failed: %v", source.holder, err))
		failuresHere = append(failuresHere, failure)
		result.failures = append(result.failures, failure)
		damagedHere = damagedHere || errors.Is(err, errMarked) || errors.Is(err, filetree.ErrUnreadable)
		if len(failuresHere) < len(s.sources) {
			continue
		}
		canSkip := damagedHere && s.root.Entry.IsDir() && filter.InFile()
		switch {
		case !canSkip:
			return fetched{interrupted: !damagedHere}, fail.NoReadableCopy(s.history.subject(), phrase.Each(failuresHere))
		case discard == nil:
			return fetched{}, fail.NoReadableCopy(s.history.subject(), phrase.Each(failuresHere)).
				Fact("%s restores the readable files and lists the rest", phrase.Option("--skip-damaged", "skipping damaged files"))
		}
		if err := discard(); err != nil {
			return fetched{}, err
		}
		filter.skipped[reached.Path] = true
		filter.SkipFile()
		result.failures = result.failures[:len(result.failures)-len(failuresHere)]
		failuresHere = nil
		damagedHere = false
	}
}

// skipped returns the damage that a complete fetch met.
func (s selection) skipped(filter *damageFilter) Skipped {
	result := Skipped{Files: s.escape(slices.Sorted(maps.Keys(filter.skipped)))}
	if s.each != nil || !s.isDamaged() {
		return result
	}
	// A mark can also name what reading does not show, such as a lost file or a wrong owner.
	best := s.sources[0]
	marked, _ := s.history.damageOf(best)
	mark := best.holder.copies[best.Snapshot]
	isUnexplained := func(name string) bool { return !filter.refused[name] && !filter.skipped[name] }
	isVague := mark.Condition == model.Damaged && len(marked) == 0
	result.More = mark.Damage.More || isVague || slices.ContainsFunc(marked, isUnexplained)
	return result
}

// damageFilter keeps the data of marked files from a validator, and collects the stubs of a tree.
type damageFilter struct {
	*filetree.Validator
	root    string
	each    []string // see selection
	marked  []string // in the copy that is being read
	refused map[string]bool
	skipped map[string]bool
	stubs   map[string]bool

	resuming resumingSink // the final sink, or nil
}

func (f *damageFilter) Entry(e filetree.Entry) error {
	if f.skipped[e.HardLink] && filetree.ValidPath(e.Path) && len(f.skipped) < maxStubs {
		f.skipped[e.Path] = true
		return nil
	}
	if f.each != nil && e.Path != f.next() {
		return fmt.Errorf("%w: %.200q was not requested", filetree.ErrInvalid, e.Path)
	}
	if err := f.Validator.Entry(e); err != nil {
		return err
	}
	if f.resuming != nil && f.resuming.Have() > 0 {
		f.SkipTo(f.resuming.Have())
		return errHaveData
	}
	return nil
}

// next returns the first path in each that has not arrived, or "".
func (f *damageFilter) next() string {
	last := f.Position()
	for _, name := range last.Remaining(f.each) {
		if name != last.Path {
			return name
		}
	}
	return ""
}

func (f *damageFilter) End() error {
	if missing := f.next(); missing != "" {
		return fmt.Errorf("%w: %.200q was not sent", filetree.ErrInvalid, missing)
	}
	return f.Validator.End()
}

func (f *damageFilter) Data(c filetree.Chunk) error {
	if name := f.Position().Path; slices.Contains(f.marked, name) {
		f.refused[name] = true
		return fmt.Errorf("%s: %w", name, errMarked)
	}
	return f.Validator.Data(c)
}

func (f *damageFilter) Stub(name string) error {
	if !filetree.ValidPath(name) || !nesting.Contains(f.root, name) || len(f.stubs) == maxStubs {
		return fmt.Errorf("%w: placeholder %.200q", filetree.ErrInvalid, name)
	}
	f.stubs[name] = true
	return nil
}

// watchedSink remembers the error of a sink, which another copy of the data would not fix.
type watchedSink struct {
	sink     filetree.Sink
	progress func() error
	err      error
}

func (w *watchedSink) Entry(e filetree.Entry) error { return w.step(w.sink.Entry(e)) }
func (w *watchedSink) Data(c filetree.Chunk) error  { return w.step(w.sink.Data(c)) }

func (w *watchedSink) step(err error) error {
	if err == nil {
		err = w.progress()
	}
	w.err = err
	return err
}
