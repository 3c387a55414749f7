package scramble

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"syscall"
)

// Reader reads the files of one snapshot.
type Reader interface {
	// ReadHead fills head, which is at most as long as the file and as one page, from the start of a file. It does not read ahead.
	ReadHead(file File, head []byte) error
}

// verdict is the result of examining a candidate.
type verdict int

const (
	unexamined verdict = iota
	readable           // the successor is readable
	scrambled
	unclear
)

// Examine reads the heads of some recorded files, and counts each as a page of 4 KiB towards maxBytes. It skips a file
// that is damaged or gone. Call it once, after recording all changes.
func (s *Sample) Examine(ctx context.Context, before, after Reader, maxBytes int64) (Finding, error) {
	var large, small []*candidate
	for _, g := range s.groups {
		for _, c := range g.candidates {
			if c.canBeEvidence() {
				large = append(large, c)
			} else {
				small = append(small, c)
			}
		}
	}
	e := examiner{before: before, after: after, maxBytes: maxBytes}
	search := newSearch(large)
	for c := range search.forEvidence() {
		if len(e.hits) >= Enough || !e.canRead() {
			break
		}
		if err := e.examine(ctx, c); err != nil {
			return Finding{BytesRead: e.bytesRead}, err
		}
	}
	if len(e.hits) == 0 {
		return Finding{Folder: s.lost.path, IsConfined: true, BytesRead: e.bytesRead}, nil
	}

	// Only files outside the damaged folder can still change the result.
	for _, c := range slices.Concat(search.forExtent(), small) {
		if c.verdict != unexamined || e.damaged.contains(c.old.Folder) || !e.canRead() {
			continue
		}
		if err := e.examine(ctx, c); err != nil {
			return Finding{BytesRead: e.bytesRead}, err
		}
	}
	return Finding{
		Scrambled: int64(len(e.hits)), Folder: e.damaged.path, IsConfined: s.isConfinedTo(e.damaged),
		Examples: examplesOf(e.hits), Owner: commonOwner(e.hits), BytesRead: e.bytesRead,
	}, nil
}

func (c *candidate) canBeEvidence() bool { return min(c.old.Size, c.now.Size) >= minSize }

// isConfinedTo reports whether every lost file outside a folder is known to have a readable successor.
func (s *Sample) isConfinedTo(folder commonFolder) bool {
	if s.unverifiable.isSet && !folder.contains(s.unverifiable.path) {
		return false
	}
	for _, g := range s.groups {
		for _, c := range g.candidates {
			if c.verdict != readable && !folder.contains(c.old.Folder) {
				return false
			}
		}
	}
	return true
}

// examiner reads candidates within a budget.
type examiner struct {
	before, after       Reader
	maxBytes, bytesRead int64

	hits    []File       // the unreadable successors
	damaged commonFolder // of the files that they replaced
}

func (e *examiner) canRead() bool { return e.bytesRead+pageSize <= e.maxBytes }

// examine gives a candidate its verdict.
func (e *examiner) examine(ctx context.Context, c *candidate) (err error) {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	c.verdict, err = e.judge(c)
	if errors.Is(err, syscall.EIO) || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if c.verdict == scrambled {
		e.hits = append(e.hits, c.now)
		e.damaged.add(c.old.Folder)
	}
	return err
}

func (e *examiner) judge(c *candidate) (verdict, error) {
	now, err := e.readHead(e.after, c.now)
	if err != nil {
		return unclear, err
	}
	// The owner archives files to make them smaller.
	isLocked := c.canBeEvidence() && c.now.Size >= c.old.Size && mayBeLockedArchive(now)
	switch {
	case len(now) < minSize && isShortText(now), len(now) >= minSize && !looksRandom(now) && !isLocked:
		return readable, nil
	case !c.canBeEvidence() || !e.canRead():
		return unclear, nil
	}
	old, err := e.readHead(e.before, c.old)
	switch {
	case err != nil || !wasReadable(c.old.Name, old):
		return unclear, err
	case isLocked && (wraps(old, now) || mayBeLockedArchive(old)):
		return readable, nil
	case !isLocked && continues(old, now):
		return unclear, nil
	}
	return scrambled, nil
}

func (e *examiner) readHead(from Reader, file File) ([]byte, error) {
	e.bytesRead += pageSize
	head := make([]byte, min(file.Size, pageSize))
	if err := from.ReadHead(file, head); err != nil {
		return nil, fmt.Errorf("read inode %d: %w", file.ID, err) // the name may be private
	}
	return head, nil
}

func examplesOf(files []File) []string {
	const maxExamples = 3
	var paths []string
	for _, file := range files {
		paths = append(paths, file.Path())
	}
	slices.Sort(paths)
	return paths[:min(len(paths), maxExamples)]
}

// commonOwner returns the owner of the most files.
func commonOwner(files []File) (owner uint32) {
	counts := map[uint32]int{}
	for _, file := range files {
		counts[file.Owner]++
		if counts[file.Owner] > counts[owner] {
			owner = file.Owner
		}
	}
	return owner
}
