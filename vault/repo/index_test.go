package repo

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"btrmesh/vault/format"
)

// The IDs share their first eight bytes so often that equal fences and copies span several blocks.
func TestDraft_AgreesWithMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	randomBlob := func() format.Blob {
		return format.Blob{Type: format.BlobType(random.IntN(2)), ID: format.ID{0: byte(random.IntN(5)), 31: byte(random.IntN(30))}}
	}
	d := draft{cache: cache{dir: t.TempDir()}}
	defer d.abandon()
	model := map[format.ID]format.Pack{} // by index file
	for step := range 60 {
		id := format.ID{byte(step)}
		pack := format.Pack{ID: id}
		for i := range random.IntN(100) {
			blob := randomBlob()
			pack.Blobs = append(pack.Blobs, format.Entry{ID: blob.ID, Type: blob.Type, Offset: uint32(i), Length: format.Overhead})
		}
		model[id] = pack
		err := d.add(fileRow{id: id}, format.Index{Packs: []format.Pack{pack}})
		if victim := (format.ID{byte(random.IntN(100))}); err == nil && len(model[victim].Blobs) > 0 {
			delete(model, victim)
			err = d.retain(func(id format.ID) bool { return id != victim })
		}
		if err != nil || len(d.segments) > 8 {
			t.Fatalf("%d segments: %v", len(d.segments), err)
		}
		v := newView(d.segments)
		for range 30 {
			blob := randomBlob()
			want := 0
			for _, pack := range model {
				want += len(slices.DeleteFunc(slices.Clone(pack.Blobs), func(e format.Entry) bool { return e.Blob() != blob }))
			}
			copies, err := v.find(nil, blob, true)
			if err != nil || len(copies) != want {
				t.Fatalf("step %d: found %d of %d copies: %v", step, len(copies), want, err)
			}
			for _, where := range copies {
				if again, err := v.at(where.ordinal); err != nil || again != where || model[where.pack].Blobs[where.Offset] != where.Entry {
					t.Fatalf("step %d: found %+v, then %+v: %v", step, where, again, err)
				}
			}
		}
	}
}

func TestSegment_NoticesEveryChange(t *testing.T) {
	pack := format.Pack{ID: format.ID{1}}
	for i := range blockRecords + 1 {
		pack.Blobs = append(pack.Blobs, format.Entry{ID: format.ID{byte(i)}, Length: format.Overhead})
	}
	s, err := segmentOf(fileRow{}, format.Index{Packs: []format.Pack{pack}})
	var encoded bytes.Buffer
	if err != nil || mergeTo(&encoded, []*segment{s}, func(format.ID) bool { return true }) != nil {
		t.Fatal("cannot encode a segment:", err)
	}
	for i := range encoded.Len() {
		altered := slices.Clone(encoded.Bytes())
		altered[i] ^= 0x10
		s, err := decodeSegment(bytes.NewReader(altered), int64(len(altered)))
		if err == nil {
			err = scanSegments([]*segment{s}, func(int, int, *record) error { return nil })
		}
		expectError(t, err, errCacheDamaged)
	}
}
