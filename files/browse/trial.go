package browse

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/files/fileapi"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
)

// A test restore takes its file from the first trialEntries entries of a share.
const (
	trialEntries   = 2000
	maxTrialBytes  = 64 << 20
	maxTrialName   = 200 // bytes; leaves room for trialMark
	maxTrialShares = 20  // that are tried if the request names none
	trialMark      = ".restore-test"
)

// trial is the plan of a test restore.
type trial struct {
	address string // of the file
	to      string
	file    sighting // in the copy
	source  *holder
}

// TrialError means that the copy failed a test restore: its file differs or cannot be read.
type TrialError struct {
	Test fileapi.RestoreTest
	Err  error
}

func (e *TrialError) Error() string { return e.Err.Error() }

func (e *TrialError) Unwrap() error { return e.Err }

// TestRestore restores one file from a copy to a new name, and returns a TrialError unless it equals the file in the
// source's snapshot. A file that differs is left for inspection.
func (b *Browser) TestRestore(ctx context.Context, req fileapi.TestRestore) (fileapi.RestoreTest, error) {
	if req.To != "" && !path.IsAbs(req.To) {
		return fileapi.RestoreTest{}, problem.Usage("the destination %q is not an absolute path.", req.To)
	}
	t, err := b.chooseTrial(ctx, req)
	if err != nil {
		return fileapi.RestoreTest{}, err
	}
	result := fileapi.RestoreTest{
		Path: shell.EscapePath(t.address), Location: t.file.holder.String(), SizeBytes: t.file.Entry.Size,
		TakenAt: t.file.snapshot.taken.UTC(), To: shell.EscapePath(t.to),
	}
	if req.DryRun {
		return result, nil
	}
	want, err := digestIn(ctx, t.source.Store, t.file.Snapshot, t.file.Entry.Path)
	if err != nil {
		return fileapi.RestoreTest{}, fail.NoReadableCopy(result.Path, []phrase.Text{phrase.Sprintf("the source's snapshot cannot be read: %s", err)})
	}
	restore := fileapi.RestoreFile{Path: result.Path, At: t.file.snapshot.name, To: result.To}
	err = b.readingOnly(t.file.holder.Location).Restore(ctx, restore, func(progress fileapi.FileRestore) error {
		result.To = progress.To
		return nil
	})
	if err != nil && ctx.Err() == nil && blamesCopy(err) {
		return fileapi.RestoreTest{}, &TrialError{Test: result, Err: err}
	}
	if err != nil {
		return fileapi.RestoreTest{}, err
	}
	got, err := b.digestOfLive(ctx, shell.UnescapePath(result.To))
	if err != nil {
		return fileapi.RestoreTest{}, fmt.Errorf("read %s: %w", result.To, err)
	}
	if got != want {
		differs := problem.Errorf(problem.CodeReplicaDamaged,
			"%s, restored from %s, differs from the original.", result.To, result.Location).
			Fact("verify the copy on %s to find and repair all damage", t.file.holder.Appliance)
		return fileapi.RestoreTest{}, &TrialError{Test: result, Err: differs}
	}
	result.TestedAt = b.Now.UTC()
	return result, nil
}

// blamesCopy reports whether a restore failed because of the copy, and not of its destination.
func blamesCopy(err error) bool {
	code := problem.AsError(err).Code
	return code == problem.CodeFileUnreadable || code == problem.CodeReplicaDamaged
}

// chooseTrial plans a test of the requested path, or else of the first share that allows one.
func (b *Browser) chooseTrial(ctx context.Context, req fileapi.TestRestore) (trial, error) {
	plan := func(given string) (trial, error) {
		return withHistory(ctx, b, given, req.Cwd, func(h *history) (trial, error) {
			return h.planTrial(ctx, shell.UnescapePath(req.To))
		})
	}
	if req.Path != "" {
		return plan(req.Path)
	}
	hasCopy := func(s Share) bool {
		locations := s.Locations(ctx)
		return len(locations) > 1 && slices.ContainsFunc(locations, func(l Location) bool { return l.Takes })
	}
	var first error
	tried := 0
	for _, s := range b.Shares {
		if tried == maxTrialShares || !hasCopy(s) {
			continue
		}
		tried++
		t, err := plan(shell.EscapePath(s.Addresses[0]))
		if err == nil || ctx.Err() != nil {
			return t, err
		}
		first = cmp.Or(first, err)
	}
	if first == nil {
		first = problem.Errorf(problem.CodeFileNotFound, "no share of this appliance has a copy yet.").Hint(hint.Protect)
	}
	return trial{}, first
}

// planTrial chooses a file at or below the path of h, in the newest snapshot that the source and a copy both have.
func (h *history) planTrial(ctx context.Context, dir string) (trial, error) {
	s, source, held := h.newestCopied()
	if s == nil {
		return trial{}, problem.Errorf(problem.CodeFileNotFound, "no copy of a snapshot that %s still has here can be read.", h.share.Name)
	}
	candidates := h.stat(ctx, StatQuery{Path: h.path}, func(at *holder, other *snapshot) bool { return at == held && other == s })
	isNamed := len(candidates) == 1 && !candidates[0].Entry.IsDir()
	if len(candidates) == 1 && !isNamed {
		below := filetree.Range{Dir: h.path, Recursive: true}
		found, err := held.Store.Search(ctx, SearchQuery{Snapshots: []btrfs.UUID{s.origin}, Range: below, Limit: trialEntries})
		if err != nil {
			return trial{}, fail.NoReadableCopy(h.subject(),
				[]phrase.Text{phrase.Sprintf("the copy on %s failed: %v", phrase.PlaceAt(held.String()), err)})
		}
		candidates = nil
		for _, m := range found {
			candidates = append(candidates, sighting{Match: m, snapshot: s, holder: held})
		}
	}
	candidates = slices.DeleteFunc(candidates, func(c sighting) bool { return !suitsTrial(c.Entry) })
	slices.SortStableFunc(candidates, func(a, b sighting) int { return trialRank(a.Entry) - trialRank(b.Entry) })
	for _, file := range candidates {
		original := path.Join(h.share.Dir, file.Entry.Path)
		isWanted := isNamed && dir != ""
		if !isWanted && !h.hasLiveFile(original) {
			continue // a test must not bring back a file that the user has deleted
		}
		into := cmp.Or(dir, path.Dir(original))
		to := unusedTrialName(into, path.Base(file.Entry.Path))
		return trial{address: path.Join(h.share.Addresses[0], file.Entry.Path), to: to, file: file, source: source}, nil
	}
	return trial{}, problem.Errorf(problem.CodeFileNotFound, "the copy of %s on %s has no file of up to %s that is still in the share.",
		h.subject(), phrase.PlaceAt(held.String()), phrase.Size(maxTrialBytes))
}

// hasLiveFile reports whether an absolute path is a regular file in a real directory of the live share.
func (h *history) hasLiveFile(name string) bool {
	if h.share.Dir == "" {
		return false
	}
	if dir, err := os.Lstat(path.Dir(name)); err != nil || !dir.IsDir() {
		return false
	}
	file, err := os.Lstat(name)
	return err == nil && file.Mode().IsRegular()
}

// newestCopied returns the newest snapshot that is both on the source and in a copy. It prefers a copy on another appliance.
func (h *history) newestCopied() (s *snapshot, source, held *holder) {
	for _, remote := range []bool{true, false} {
		for _, s := range h.finishedSnapshots() {
			i := slices.IndexFunc(s.holders, func(at *holder) bool { return at.Takes && at.has(s) })
			j := slices.IndexFunc(s.holders, func(at *holder) bool { return !at.Takes && at.Remote == remote && at.has(s) })
			if i >= 0 && j >= 0 && s.holders[i].String() != s.holders[j].String() {
				return s, s.holders[i], s.holders[j]
			}
		}
	}
	return nil, nil, nil
}

func suitsTrial(e filetree.Entry) bool {
	return e.IsRegular() && e.Size > 0 && e.Size <= maxTrialBytes && len(path.Base(e.Path)) <= maxTrialName
}

// trialRank puts first the files that a person would recognise and whose second copy no program picks up.
func trialRank(e filetree.Entry) int {
	const executable = 0o111
	switch {
	case strings.Contains(e.Path, trialMark):
		return 3
	case strings.Contains("/"+e.Path, "/."):
		return 2
	case e.Mode&executable != 0 || path.Ext(e.Path) == "":
		return 1
	}
	return 0
}

// unusedTrialName returns a path in dir such as beach.restore-test.jpg.
func unusedTrialName(dir, name string) string {
	extension := path.Ext(name)
	stem := path.Join(dir, strings.TrimSuffix(name, extension)+trialMark)
	candidate := stem + extension
	for n := 2; ; n++ {
		if _, err := os.Lstat(candidate); err != nil { // the restore reports any other error
			return candidate
		}
		candidate = fmt.Sprintf("%s-%d%s", stem, n, extension)
	}
}

// readingOnly returns a browser that knows only the copies in one pool.
func (b *Browser) readingOnly(pool Location) *Browser {
	limited := *b
	limited.isTrial = true
	limited.Shares = slices.Clone(b.Shares)
	for i, s := range b.Shares {
		limited.Shares[i].Locations = func(ctx context.Context) []Location {
			return slices.DeleteFunc(s.Locations(ctx), func(l Location) bool { return l.String() != pool.String() })
		}
	}
	return &limited
}

// digestOfLive hashes the file at an absolute path.
func (b *Browser) digestOfLive(ctx context.Context, name string) ([sha256.Size]byte, error) {
	base := cmp.Or(b.baseOf(name), path.Dir(name))
	rel, _ := filetree.Rel(base, name)
	live := &Local{Open: func(btrfs.UUID) (*os.File, error) { return b.openBase(base) }}
	live.Add(Snapshot{}, btrfs.UUID{})
	return digestIn(ctx, live, btrfs.UUID{}, rel)
}

func digestIn(ctx context.Context, store Store, origin btrfs.UUID, name string) (sum [sha256.Size]byte, err error) {
	found, err := store.Stat(ctx, StatQuery{Snapshots: []btrfs.UUID{origin}, Path: name, Digest: true})
	switch {
	case err != nil:
		return sum, err
	case len(found) == 0:
		return sum, fs.ErrNotExist
	case found[0].Problem != "":
		return sum, errors.New(found[0].Problem)
	}
	return found[0].Digest, nil
}
