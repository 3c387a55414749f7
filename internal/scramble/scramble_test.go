package scramble

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"
)

// disk holds the heads of both snapshots by ID.
type disk struct {
	*Sample
	heads  []string
	errors map[uint64]error
	reads  int64
	random *rand.ChaCha8
}

func newDisk() *disk { return &disk{Sample: NewSample(), random: rand.NewChaCha8([32]byte{})} }

func (d *disk) ReadHead(file File, head []byte) error {
	d.reads++
	copy(head, d.heads[file.ID])
	return d.errors[file.ID]
}

var text = strings.Repeat("Some readable text. ", 300)

func (d *disk) noise(size int) string {
	data := make([]byte, size)
	_, _ = d.random.Read(data) // never fails
	return string(data)
}

func (d *disk) file(name, content string) File {
	d.heads = append(d.heads, content)
	folder, base := path.Split(name)
	return File{ID: uint64(len(d.heads) - 1), Folder: strings.TrimSuffix(folder, "/"), Name: base, Size: int64(len(content))}
}

func (d *disk) rewrite(name, old, now string) {
	d.Rewritten(d.file(name, old), d.file(name, now), int64(len(now)))
}

func (d *disk) attack(folder string, count int) {
	for i := range count {
		d.rewrite(path.Join(folder, fmt.Sprint(i)), text, d.noise(len(text)))
	}
}

func (d *disk) edit(folder string, count int) {
	for i := range count {
		d.rewrite(path.Join(folder, fmt.Sprint("edited", i)), text, text)
	}
}

func (d *disk) examine(t *testing.T, maxBytes int64) Finding {
	t.Helper()
	found, err := d.Examine(t.Context(), d, d, maxBytes)
	if err != nil {
		t.Fatal(err)
	}
	if found.BytesRead != d.reads*pageSize || found.BytesRead > maxBytes {
		t.Errorf("reported %d bytes for %d reads, with a limit of %d", found.BytesRead, d.reads, maxBytes)
	}
	return found
}

func TestExamine_Content(t *testing.T) {
	d := newDisk()
	dense := func(header string) string { return header + d.noise(len(text)-len(header)) }
	const (
		mp4     = "\x00\x00\x00\x20ftypisom\x00\x00\x02\x00isomiso2avc1mp41\x00\x00\x00\x08free\x00\x10\x00\x00mdat"
		zip     = "PK\x03\x04\x14\x00\x00\x00\x08\x00\x21\x5a\x24\x5c\x91\x82\x73\x64\x55\x46\x01\x00\x37\x28\x02\x00\x09\x00\x00\x00notes.txt"
		locked  = "PK\x03\x04\x0a\x00\x09\x00\x00\x00\x21\x5a\x24\x5c\x91\x82\x73\x64\x55\x46\x01\x00\x37\x28\x02\x00\x09\x00\x00\x00notes.txt"
		sevenZ  = "7z\xbc\xaf\x27\x1c\x00\x04"
		gzip    = "\x1f\x8b\x08\x00"
		unknown = "\x10\xd1\x03\x00\x01\x00\x00\x00\x00\x00\x00\x07\x00\x00\x00\x00"
	)
	age := "age-encryption.org/v1\n" + strings.Repeat("-> X25519 recipient\n", 12)
	video := dense(mp4)
	for _, c := range []struct {
		name, old, now string
		want           int64
	}{
		{"encrypted.txt", text, dense(""), 1},
		{"shortened.txt", text, d.noise(minSize), 1},
		{"with a header.txt", text, dense("LOCKED" + strings.Repeat("\x00", 250)), 1},
		{"encrypted.mp4", video, dense(""), 1},
		{"encrypted.gz", dense(gzip), dense(""), 1},
		{"signature stays.zip", dense(zip), dense(zip[:5]), 1},
		{"signature stays.mp4", video, dense(mp4[:5]), 1},
		{"saved again.zip", dense(zip), dense(zip), 0},
		{"locked.txt", text, dense(locked), 1},
		{"locked.docx", dense(zip), dense(locked), 1},
		{"locked in 7z.mp4", video, dense(sevenZ), 1},
		{"short and locked.txt", text[:1500], sevenZ + d.noise(1500) + string(make([]byte, 100)), 1},
		{"smaller in 7z.txt", text, dense(sevenZ)[:len(text)-1], 0},
		{"stored in 7z.mp4", video, sevenZ + video, 0},
		{"renewed.7z", dense(sevenZ), dense(sevenZ), 0},
		{"renewed.zip", dense(locked), dense(locked), 0},
		{"compressed.txt", text, dense(gzip), 0},
		{"wrapped.mp4", video, d.noise(4) + video, 0},
		{"reused log", unknown + text, dense(unknown), 0},
		{"container", dense(""), dense(""), 0},
		{"container with a chance signature", dense("MZ"), dense(""), 0},
		{"container.age", dense(age), dense(age[:22]), 0},
		{"preallocated", string(make([]byte, len(text))), dense(""), 0},
		{"short.txt", text[:100], d.noise(100), 0},
		{"emptied.txt", text, "", 0},
	} {
		d := newDisk()
		d.rewrite(c.name, c.old, c.now)
		if found := d.examine(t, MaxBytes); found.Scrambled != c.want {
			t.Errorf("%s: %+v", c.name, found)
		}
	}
}

func TestExamine_Successors(t *testing.T) {
	digest := strings.Repeat("0f", 20)
	for _, c := range []struct {
		old, now string
		growth   int
		want     int64
	}{
		{"a.txt", "a.txt", -1000, 1},
		{"a.txt", "a.txt.id-7.locked", 9000, 1},
		{"a.txt", "a.txt.lzma", -1, 0},
		{"a.zip", "a.zip.br", 4, 0},
		{"a.txt", "x7Gq", 0, 1},
		{"a.txt", digest, maxOverhead, 1},
		{"a.txt", "x7Gq", maxOverhead + 1, 0},
		{"a.txt", "x7Gq", -1, 0},
		{digest, "x7Gq", 0, 0},
	} {
		d := newDisk()
		// The second old file checks that a successor counts once.
		d.Unlinked([]File{d.file(c.old, text), d.file(digest+"00", text)}, []File{d.file(c.now, d.noise(len(text)+c.growth))})
		if found := d.examine(t, MaxBytes); found.Scrambled != c.want {
			t.Errorf("%+v: %+v", c, found)
		}
	}
}

func TestExamine_Extent(t *testing.T) {
	for _, c := range []struct {
		name       string
		also       func(d *disk)
		folder     string
		isConfined bool
	}{
		{"nothing else", func(*disk) {}, "a/b", true},
		{"a second folder", func(d *disk) { d.attack("a/bc", 1) }, "a", true},
		{"a third folder", func(d *disk) { d.attack("a/c", 300); d.attack("z", 2) }, "", true},
		{"a second folder among edits", func(d *disk) { d.edit("m", 5000); d.attack("a/c", 100); d.edit("n", 5000) }, "a", false},
		{"a few edits", func(d *disk) { d.edit("z", 30); d.rewrite("note", "old", "new") }, "a/b", true},
		{"too many edits to examine", func(d *disk) { d.edit("z", 300) }, "a/b", false},
		{"a deletion inside", func(d *disk) { d.Unlinked([]File{d.file("a/b/c/f", text)}, nil) }, "a/b", true},
		{"a deletion outside", func(d *disk) { d.Unlinked([]File{d.file("a/f", text)}, nil) }, "a/b", false},
		{"a deletion beside a new file", func(d *disk) { d.Unlinked([]File{d.file("z/f", text)}, []File{d.file("z/g", text)}) }, "a/b", false},
		{"a rewritten container", func(d *disk) { d.rewrite("z/f", d.noise(5000), d.noise(5000)) }, "a/b", false},
		{"an emptied file", func(d *disk) { d.rewrite("z/f", text, "") }, "a/b", false},
	} {
		d := newDisk()
		d.attack("a/b", 300)
		c.also(d)
		if found := d.examine(t, MaxBytes); found.Scrambled < Enough || found.Folder != c.folder || found.IsConfined != c.isConfined {
			t.Errorf("%s: %+v", c.name, found)
		}
	}
}

func TestExamine_StopsWhenTheResultIsClear(t *testing.T) {
	d := newDisk()
	d.attack("a", 60)
	if found := d.examine(t, MaxBytes); found.Scrambled != Enough || found.BytesRead != 2*Enough*pageSize {
		t.Errorf("%+v", found)
	}
}

func TestExamine_KeepsToAnyBudget(t *testing.T) {
	for _, maxBytes := range []int64{-1, 0, pageSize - 1, pageSize, 3 * pageSize, 5*pageSize + 1} {
		d := newDisk()
		d.attack("a/b", 10)
		d.attack("a/c", 10)
		found, err := d.Examine(t.Context(), d, d, maxBytes)
		if err != nil || d.reads != max(maxBytes, 0)/pageSize || found.Scrambled != d.reads/2 {
			t.Errorf("limit %d: %+v, %v, after %d reads", maxBytes, found, err, d.reads)
		}
		if found.Scrambled == 0 && (found.Folder != "a" || !found.IsConfined) {
			t.Errorf("limit %d: %+v", maxBytes, found)
		}
	}
}

func TestExamine_DescribesTheUnreadableFiles(t *testing.T) {
	d := newDisk()
	for i, owner := range []uint32{0, 7, 7, 8, 7} {
		now := d.file(fmt.Sprintf("a/%d.txt.locked", i), d.noise(len(text)))
		now.Owner = owner
		d.Unlinked([]File{d.file(fmt.Sprintf("a/%d.txt", i), text)}, []File{now})
	}
	want := Finding{
		Scrambled: 5, Folder: "a", IsConfined: true, Owner: 7, BytesRead: 10 * pageSize,
		Examples: []string{"a/0.txt.locked", "a/1.txt.locked", "a/2.txt.locked"},
	}
	if found := d.examine(t, MaxBytes); !reflect.DeepEqual(found, want) {
		t.Errorf("%+v, want %+v", found, want)
	}
}

func TestExamine_ReadErrors(t *testing.T) {
	d := newDisk()
	d.attack("a", 5)
	d.errors = map[uint64]error{0: syscall.EIO, 3: fs.ErrNotExist}
	if found := d.examine(t, MaxBytes); found.Scrambled != 3 {
		t.Errorf("%+v", found)
	}

	d = newDisk()
	d.attack("a", 5)
	d.errors = map[uint64]error{1: syscall.EMFILE}
	if _, err := d.Examine(t.Context(), d, d, MaxBytes); !errors.Is(err, syscall.EMFILE) {
		t.Errorf("err = %v", err)
	}

	d = newDisk()
	d.attack("a", 5)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := d.Examine(ctx, d, d, MaxBytes); !errors.Is(err, context.Canceled) {
		t.Errorf("err = %v", err)
	}
}

// An attack on 1,000 files hides among 50,000 honest changes, and differs from them in only one respect.
//
//test:full
func TestExamine_FindsAnAttackAmongRoutineChanges(t *testing.T) {
	const attacked, changes, seeds = 1000, 51_000, 10
	for _, respect := range []string{"time", "folder", "ending", "size", "written"} {
		for seed := range uint64(seeds) {
			d, r := newDisk(), rand.New(rand.NewPCG(seed, 0))
			first := r.IntN(changes - attacked)
			for _, i := range r.Perm(changes) {
				at, place, ending, written := r.IntN(changes), r.IntN(changes), []string{".txt", ".db", ".xml"}[r.IntN(3)], int64(len(text))
				content, isAttacked := text, i >= first && i < first+attacked
				if isAttacked {
					content = d.noise(len(text))
				}
				switch {
				case respect == "time":
					at = i
				case respect == "folder":
					place = i
				case respect == "ending" && isAttacked:
					ending = ".jpg"
				case respect == "size" && isAttacked:
					content += "footer"
					written = int64(len(content))
				case respect == "written" && isAttacked:
					written = pageSize
				}
				name := fmt.Sprintf("%03d/%d%s", place/100, i, ending)
				now := d.file(name, content)
				now.Modified = time.Unix(int64(at), 0)
				d.Rewritten(d.file(name, text), now, written)
			}
			if found := d.examine(t, MaxBytes); found.Scrambled < Enough {
				t.Errorf("%s, seed %d: %+v", respect, seed, found)
			}
		}
	}
}

//test:full
func TestSample_StaysBoundedAndKeepsRareKinds(t *testing.T) {
	d := newDisk()
	d.attack("a", 30)
	edited := d.file("z/f", text)
	for i := range 2_000_000 {
		edited.Name = fmt.Sprint("log.", i)
		d.Rewritten(edited, edited, 1)
	}
	held := 0
	for _, g := range d.groups {
		held += len(g.candidates)
	}
	if held > maxCandidates || len(d.groups) > 2*maxKinds {
		t.Errorf("holds %d candidates of %d kinds", held, len(d.groups))
	}
	if found := d.examine(t, MaxBytes); found.Scrambled < Enough || found.Folder != "a" || found.IsConfined {
		t.Errorf("%+v", found)
	}
}

// Encrypted data must not pass for readable as the old version, and seldom as the new one.
//
//test:full
func TestContent_RandomBytes(t *testing.T) {
	const tries = 20_000
	d := newDisk()
	for _, size := range []int{minSize, pageSize} {
		var readable, missed int
		for range tries {
			head := []byte(d.noise(size))
			if wasReadable("container", head) {
				readable++
			}
			if !looksRandom(head) {
				missed++
			}
		}
		t.Logf("%d bytes: %d readable and %d missed of %d", size, readable, missed, tries)
		if readable > 0 || missed > tries/100 {
			t.Fail()
		}
	}
}
