package filetree

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

type discard struct{}

func (discard) Entry(Entry) error { return nil }
func (discard) Data(Chunk) error  { return nil }

func entry(format uint32, path string, changes ...func(*Entry)) Entry {
	e := Entry{Path: path, Mode: format | 0o700}
	for _, change := range changes {
		change(&e)
	}
	return e
}

func TestValidator_RejectsMalformedTrees(t *testing.T) {
	file := func(path string, changes ...func(*Entry)) Entry { return entry(unix.S_IFREG, path, changes...) }
	root, link := entry(unix.S_IFDIR, "d"), entry(unix.S_IFLNK, "d/l", func(e *Entry) { e.Target = ".." })
	for name, entries := range map[string][]Entry{ // only the last entry is invalid
		"other root":        {entry(unix.S_IFDIR, "e")},
		"other type":        {file("d")},
		"sibling of root":   {root, file("e")},
		"absolute":          {root, file("/d/a")},
		"dot-dot":           {root, file("d/..")},
		"NUL":               {root, file("d/a\x00")},
		"long name":         {root, file("d/" + strings.Repeat("a", 256))},
		"no parent":         {root, file("d/a/b")},
		"below a symlink":   {root, link, file("d/l/a")},
		"repeated":          {root, link, file("d/l")},
		"descending":        {root, file("d/b"), file("d/a")},
		"unknown type":      {root, entry(0, "d/a")},
		"foreign hard link": {root, link, file("d/m", func(e *Entry) { e.HardLink = "d/l/x" })},
		"negative size":     {root, file("d/a", func(e *Entry) { e.Size = -1 })},
		"no owner":          {root, file("d/a", func(e *Entry) { e.UID = math.MaxUint32 })},
		"hole beyond end":   {root, file("d/a", func(e *Entry) { e.Holes = []Extent{{0, 512}} })},
		"special time":      {root, file("d/a", func(e *Entry) { e.Modified.Nsec = unix.UTIME_NOW })},
		"unnamed xattr":     {root, file("d/a", func(e *Entry) { e.Xattrs = []Xattr{{}} })},
	} {
		v := NewValidator(root, discard{})
		for i, e := range entries {
			if err := v.Entry(e); errors.Is(err, ErrInvalid) != (i == len(entries)-1) {
				t.Errorf("%s: entry %d returned %v", name, i, err)
			}
		}
	}
}

func TestValidator_RejectsMisplacedData(t *testing.T) {
	root := entry(unix.S_IFREG, "f", func(e *Entry) { e.Size = 10 })
	v, two := NewValidator(root, discard{}), []byte("ab")
	if v.Data(Chunk{Bytes: two}) == nil || v.End() == nil {
		t.Error("data or the end was accepted before any entry")
	}
	if err := errors.Join(v.Entry(root), v.Data(Chunk{Offset: 2, Bytes: two})); err != nil {
		t.Fatal(err)
	}
	for _, offset := range []int64{-1, 3, 9, math.MaxInt64} {
		if err := v.Data(Chunk{Offset: offset, Bytes: two}); !errors.Is(err, ErrInvalid) {
			t.Errorf("offset %d returned %v", offset, err)
		}
	}
}

func TestCompare_FollowsWalkOrder(t *testing.T) {
	ordered := []string{"", ".", "-", "a", "a/b", "a/b/c", "a/c", "a-b", "a.txt", "\xff"}
	for i, a := range ordered {
		for _, b := range ordered[i+1:] {
			if Compare(a, b) >= 0 || Compare(b, a) <= 0 {
				t.Errorf("%q does not precede %q", a, b)
			}
		}
	}
}

func TestSweepStaging_RemovesOnlyAbandonedDirectories(t *testing.T) {
	dir := t.TempDir()
	parent, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer release(parent)
	stage := func() *staging {
		s, err := newStaging(parent)
		if err == nil {
			err = os.MkdirAll(s.content().path()+"/sub", 0o700)
		}
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	active := stage()
	defer release(active.dir)
	release(stage().dir)
	if err := sweepStaging(parent); err != nil {
		t.Fatal(err)
	}
	if left, err := filepath.Glob(dir + "/*"); err != nil || !slices.Equal(left, []string{dir + "/" + active.at.name}) {
		t.Errorf("left %q, %v; want only the active directory", left, err)
	}
}

func TestExpireKept_RemovesOnlyOldFiles(t *testing.T) {
	dir := t.TempDir()
	parent, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer release(parent)
	at := node{parent, keptPrefix + "x"}
	file := filepath.Join(dir, at.name, strings.Repeat("ab", 32))
	if err := errors.Join(os.Mkdir(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, age := range []time.Duration{keptLifetime - time.Hour, keptLifetime + time.Hour} {
		err := expireKept(at, time.Now().Add(age))
		if _, gone := at.stat(); err != nil || (gone != nil) != (age > keptLifetime) {
			t.Errorf("after %s, stat returns %v, error %v", age, gone, err)
		}
	}
}

func TestLockStaging_RefusesOpenDirectory(t *testing.T) {
	dir := t.TempDir()
	parent, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer release(parent)
	if err := errors.Join(os.Mkdir(dir+"/open", 0o700), os.Chmod(dir+"/open", 0o777)); err != nil {
		t.Fatal(err)
	}
	if _, err := lockStaging(node{parent, "open"}); err == nil {
		t.Error("a directory that others can write to was accepted on a file system with modes")
	}
}
