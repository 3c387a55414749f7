package foldersize

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// shareWith returns an open directory with files of the given sizes.
func shareWith(t *testing.T, sizes map[string]int) *os.File {
	t.Helper()
	share, err := os.Open(t.TempDir())
	must(t, err)
	t.Cleanup(func() { must(t, share.Close()) })
	t.Chdir(share.Name())
	for name, size := range sizes {
		must(t, os.MkdirAll(filepath.Dir(name), 0o700))
		must(t, os.WriteFile(name, []byte(strings.Repeat("x", size)), 0o600))
	}
	return share
}

func TestMeasure_CountsDataOnce(t *testing.T) {
	share := shareWith(t, map[string]int{"top": 10, "a/linked": 1000, "a/sparse": 0, "b/deep/file": 300})
	must(t, os.Link("a/linked", "b/linked"))
	must(t, os.Truncate("a/sparse", 1<<30))
	must(t, os.Symlink("b", "link"))
	var progress Progress
	survey, err := Measure(t.Context(), share, ".", &progress)
	must(t, err)
	want := Listing{
		Path: ".", Size: Size{1310, 5}, Direct: Size{10, 1},
		Largest: []Folder{{Size{800, 2}, "b", true}, {Size{500, 2}, "a", false}},
	}
	if got := survey.Top(); !reflect.DeepEqual(got, want) || progress.Size() != want.Size {
		t.Errorf("got %+v after a progress of %+v, want %+v", got, progress.Size(), want)
	}
	for _, folder := range []string{"missing", "top", "link", "link/deep", ".."} {
		if _, err := Measure(t.Context(), share, folder, &progress); !errors.Is(err, ErrNoFolder) {
			t.Errorf("%s: %v, want ErrNoFolder", folder, err)
		}
	}
}

func TestMeasure_KeepsOnlyTheLargestFolders(t *testing.T) {
	const folders = maxListings + 100
	sizes := map[string]int{}
	for size := 1; size <= folders; size++ {
		sizes[fmt.Sprintf("all/%d/file", size)] = size
	}
	survey, err := Measure(t.Context(), shareWith(t, sizes), ".", new(Progress))
	must(t, err)
	if _, hasSmallest := survey.Listing("all/1"); hasSmallest || len(survey.listings) != maxListings || survey.Top().Path != "." {
		t.Errorf("%d listings below %s; the smallest is among them: %t", len(survey.listings), survey.Top().Path, hasSmallest)
	}
	const others = folders - maxLargest
	all, _ := survey.Listing("all")
	if all.Largest[0].Bytes != folders || all.SmallerFolders != others || all.Smaller != (Size{others * (others + 1) / 2, others}) {
		t.Errorf("listing: %+v", all)
	}
}

func TestMeasure_StopsWhenCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var progress Progress
	_, err := Measure(ctx, shareWith(t, map[string]int{"file": 1}), ".", &progress)
	if !errors.Is(err, context.Canceled) || progress.Size().Files > 0 {
		t.Errorf("%v after %+v", err, progress.Size())
	}
}
