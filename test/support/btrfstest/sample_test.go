package btrfstest

import (
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/internal/scramble"
)

func TestFake_CountLosses(t *testing.T) {
	text := strings.Repeat("Readable text. ", 100)
	noise := make([]byte, len(text))
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // never fails
	r := btrfs.CountRequest{Before: btrfs.UUID{1}, After: btrfs.UUID{2}, Folder: "part", Moved: &btrfs.Directories{Paths: []string{"moved"}}}
	f := &Fake{volumes: map[btrfs.UUID]*volume{
		r.Before: {files: files{"other": text, "part/moved/f": text, "part/note": "old", "part/a/1": text, "part/a/2": text, "part/a/3": text}},
		r.After:  {files: files{"note": "new", "a/1": string(noise), "a/2.locked": string(noise), "a/x7": string(noise)}},
	}}
	want := scramble.Finding{
		Scrambled: 3, Folder: "a", IsConfined: true, Examples: []string{"a/1", "a/2.locked", "a/x7"}, Owner: fakeOwner, BytesRead: 7 * blockSize,
	}
	found, err := f.CountLosses(t.Context(), btrfs.LossRequest{CountRequest: r, SampleBytes: scramble.MaxBytes})
	if err != nil || found.Lost != 4 || !reflect.DeepEqual(found.Sample, want) {
		t.Errorf("got %+v, %v, want %+v", found, err, want)
	}
}
