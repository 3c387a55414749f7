package btrfs

import (
	"encoding/binary"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
)

// addSubvolume adds a subvolume from items in the kernel's format.
func (f forest) addSubvolume(id, parent, dir uint64, name string, flags uint64) {
	root := make([]byte, 439)
	binary.LittleEndian.PutUint64(root[160:], 7)
	binary.LittleEndian.PutUint64(root[208:], flags)
	binary.LittleEndian.PutUint64(root[239:], 7)
	root[247] = byte(id)
	f.add(fstree.Item{ID: id, Kind: fstree.TypeRootItem, Data: root})
	if name == "" {
		return
	}
	ref := make([]byte, 18, 18+len(name))
	binary.LittleEndian.PutUint64(ref, dir)
	binary.LittleEndian.PutUint16(ref[16:], uint16(len(name)))
	f.add(fstree.Item{ID: id, Kind: fstree.TypeRootBackref, Offset: parent, Data: append(ref, name...)})
}

// dirs returns a DirPath backed by a map.
func dirs(known map[fstree.InodeID]string) fstree.DirPath {
	return func(i fstree.InodeID) (string, error) {
		p, ok := known[i]
		if !ok {
			return "", unix.ENOENT
		}
		return p, nil
	}
}

func sampleForest() (forest, fstree.DirPath) {
	f := forest{}
	f.addSubvolume(fstree.TreeTop, 0, 0, "", 0)
	f.addSubvolume(256, fstree.TreeTop, 256, "photos", 0)
	f.addSubvolume(257, 256, 300, "raw", 0)
	f.addSubvolume(258, fstree.TreeTop, 301, "20261123T100000Z", rootReadOnly)
	f.addSubvolume(259, fstree.TreeTop, 301, "mine", rootReadOnly)
	f.addSubvolume(260, fstree.TreeTop, 301, "20261123T100000.500Z", 0)
	f.addSubvolume(265, fstree.TreeTop, 301, "20261123T110000Z", rootReadOnly)
	f.addSubvolume(261, 0, 0, "", 0)                    // deleted
	f.addSubvolume(262, fstree.TreeTop, 999, "lost", 0) // its directory has vanished
	f.addSubvolume(263, 264, 256, "round", 0)
	f.addSubvolume(264, 263, 256, "about", 0)
	return f, dirs(map[fstree.InodeID]string{
		{Tree: fstree.TreeTop, Number: 256}: "", {Tree: 256, Number: 300}: "2025/may", {Tree: fstree.TreeTop, Number: 301}: ".btrmesh/snapshots/" + UUID{}.String(),
		{Tree: 263, Number: 256}: "", {Tree: 264, Number: 256}: "",
	})
}

// samplePath is the snapshot directory in sampleForest.
var samplePath = snapshotsPath + "/" + UUID{}.String() + "/"

func TestForest_Below(t *testing.T) {
	f, find := sampleForest()
	for name, c := range map[string]struct {
		base fstree.Location
		want map[uint64]string
	}{
		"top level": {fstree.Location{Tree: fstree.TreeTop, Path: ""}, map[uint64]string{
			256: "photos", 257: "photos/2025/may/raw", 258: samplePath + "20261123T100000Z",
			259: samplePath + "mine", 260: samplePath + "20261123T100000.500Z", 265: samplePath + "20261123T110000Z",
		}},
		"subvolume":              {fstree.Location{Tree: 256, Path: ""}, map[uint64]string{257: "2025/may/raw"}},
		"directory":              {fstree.Location{Tree: 256, Path: "2025"}, map[uint64]string{257: "may/raw"}},
		"partial directory name": {fstree.Location{Tree: 256, Path: "20"}, map[uint64]string{}},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := f.below(c.base, find)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("paths (-want +got):\n%s", diff)
			}
		})
	}
}

func TestForest_SkipsUnreadableDirectory(t *testing.T) {
	f, find := sampleForest()
	got, err := f.below(fstree.Location{Tree: fstree.TreeTop, Path: ""}, func(at fstree.InodeID) (string, error) {
		if at.Tree == 256 {
			return "", unix.EIO
		}
		return find(at)
	})
	if !errors.Is(err, unix.EIO) || got[256] != "photos" || got[258] == "" || got[257] != "" {
		t.Errorf("paths are %v, error is %v", got, err)
	}
}

func TestForest_SeparatesSharesFromSnapshots(t *testing.T) {
	f, find := sampleForest()
	paths, err := f.below(fstree.Location{Tree: fstree.TreeTop, Path: ""}, find)
	if err != nil {
		t.Fatal(err)
	}
	shares := sharesOf(f, paths, map[uint64]int64{256: 42})
	want := []Share{
		{Name: "photos", ID: 256, UUID: UUID{0}, Generation: 7, Referenced: 42, Nested: []string{"2025/may/raw"}},
		{Name: "photos/2025/may/raw", ID: 257, UUID: UUID{1}, Generation: 7, Referenced: -1},
	}
	if diff := cmp.Diff(want, shares); diff != "" {
		t.Errorf("shares (-want +got):\n%s", diff)
	}
	snapshots := snapshotsOf(f, paths, holders{samplePath + "20261123T100000Z": {{task: "b"}, {task: "a"}}})
	if len(snapshots) != 2 || snapshots[0].ID != 258 ||
		!slices.Equal(snapshots[0].Tasks, []string{"a", "b"}) || len(snapshots[1].Tasks) > 0 {
		t.Errorf("snapshots are %+v", snapshots)
	}
}

func TestRootItem_OldFormatHasNoUUID(t *testing.T) {
	whole := make([]byte, 439)
	whole[160], whole[239], whole[247] = 7, 6, 1
	for name, data := range map[string][]byte{"short": whole[:239], "stale": whole} {
		var s tree
		s.readRootItem(data)
		if s.Generation != 7 || !s.UUID.IsZero() {
			t.Errorf("%s: read as %+v", name, s.Subvolume)
		}
	}
}

func TestRootItem_FieldOffsets(t *testing.T) {
	b := make([]byte, 439)
	for i := range b {
		b[i] = byte(i)
	}
	copy(b[239:247], b[160:168])
	var s tree
	s.readRootItem(b)
	at := func(i int) uint64 { return binary.LittleEndian.Uint64(b[i:]) }
	if s.CTransID != at(295) || s.OTransID != at(303) || s.STransID != at(311) || s.RTransID != at(319) {
		t.Errorf("transactions are %+v", s.Subvolume)
	}
	if want := time.Unix(int64(at(363)), int64(binary.LittleEndian.Uint32(b[371:]))).UTC(); !s.RTime.Equal(want) {
		t.Errorf("rtime is %v, want %v", s.RTime, want)
	}
}

func TestTree_IgnoresMalformedItems(t *testing.T) {
	var s tree
	s.readRootItem(make([]byte, 238))
	s.readRootRef(5, make([]byte, 17))
	s.readRootRef(5, append(make([]byte, 16), 5, 0, 'a'))
	s.readRootRef(5, append(make([]byte, 16), 2, 0, '.', '.'))
	if s.linked || s.name != "" {
		t.Errorf("read as %+v", s)
	}
}
