package delta

import (
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"testing"

	"btrmesh/btrfs/sendstream"
)

// fileSequence passes rewritten files through one filter.
type fileSequence struct {
	t      *testing.T
	rng    *rand.Rand
	filter *Filter
	base   *memoryBase // of the current file
	files  int
}

func newFileSequence(t *testing.T) *fileSequence {
	t.Helper()
	s := &fileSequence{t: t, rng: rand.New(rand.NewPCG(1, 0))}
	s.filter = New(Config{Open: func(string) (Base, error) { return s.base, nil }, Saved: new(atomic.Int64)})
	t.Cleanup(s.filter.Close)
	s.filter.Watch(&snapshot)
	return s
}

// rewrite filters a file that is either equal or unrelated to its base. It reports whether the filter read
// the base.
func (s *fileSequence) rewrite(size int, equal bool) (searched bool) {
	s.t.Helper()
	s.base = &memoryBase{data: random(s.rng, size)}
	s.files++
	c := sendstream.Command{Type: sendstream.CmdWrite, Path: []byte(strconv.Itoa(s.files)), Data: s.base.data}
	if !equal {
		c.Data = random(s.rng, size)
	}
	must(s.t, s.filter.Rewrite(&c, func(*sendstream.Command) error { return nil }))
	return s.base.bytesRead > 0
}

// countSearches rewrites n small files and returns how many of them were searched.
func (s *fileSequence) countSearches(n int, equal bool) (searched int) {
	s.t.Helper()
	for range n {
		if s.rewrite(minRun, equal) {
			searched++
		}
	}
	return searched
}

func TestFilter_SearchesFewOfManyUnrelatedFiles(t *testing.T) {
	s := newFileSequence(t)
	if searched := s.countSearches(1000, false); searched > 150 {
		t.Errorf("searched %d of 1000 unrelated files, want at most 150", searched)
	}
	if searched := s.countSearches(100, true); searched < 100-maxSkips {
		t.Errorf("then searched %d of 100 equal files, want at least %d", searched, 100-maxSkips)
	}
}

func TestFilter_AlwaysSearchesLargeFiles(t *testing.T) {
	s := newFileSequence(t)
	s.countSearches(100, false)
	for i := range 3 {
		if !s.rewrite(smallBase, false) {
			t.Errorf("large file %d was not searched", i)
		}
	}
}

func TestFilter_FindsEqualFilesAmongUnrelatedOnes(t *testing.T) {
	const rounds = 20
	s := newFileSequence(t)
	for range rounds {
		s.countSearches(missesPerSkip-1, false)
		s.rewrite(minRun, true)
	}
	if saved := s.filter.config.Saved.Load(); saved != rounds*minRun {
		t.Errorf("saved %d bytes, want %d", saved, rounds*minRun)
	}
}
