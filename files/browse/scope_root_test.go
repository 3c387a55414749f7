//go:build root

package browse

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/files/fileapi"
	"btrmesh/internal/phrase"
	"btrmesh/test/support/btrfstest"
)

// scopeLab is a live share on btrfs with its own snapshots and a replica.
type scopeLab struct {
	*fixture
	disk           *searchLab
	source, target *Local
	days           int
}

func newScopeLab(t *testing.T) *scopeLab {
	t.Helper()
	disk := newSearchLab(t)
	l := &scopeLab{
		fixture: &fixture{t: t, share: filepath.Join(disk.pool.Path(), "share")}, disk: disk,
		source: &Local{Open: disk.pool.OpenUUID, Changes: &ChangeCache{}}, target: &Local{Open: disk.pool.OpenUUID, Changes: &ChangeCache{}},
	}
	l.stores = []Store{l.source, l.target}
	share := Share{Name: "photos", Dir: l.share, Addresses: []string{"photos"}, Locations: func(context.Context) []Location {
		return []Location{{Appliance: "nas-a", Store: l.stores[0], Takes: true}, {Appliance: "nas-b", Store: l.stores[1]}}
	}}
	l.Browser = &Browser{Shares: []Share{share}, Pools: []string{disk.pool.Path()}, Now: december(31), Root: true}
	return l
}

// replicate takes the snapshot of the next day and sends it. Only the given stores list it.
func (l *scopeLab) replicate(keptBy ...*Local) {
	l.t.Helper()
	parent := ""
	if l.days > 0 {
		parent = fmt.Sprint("-p s", l.days)
	}
	l.days++
	name := fmt.Sprint("s", l.days)
	l.disk.shell("mkdir -p replica; btrfs subvolume snapshot -r share %s; btrfs send -q %s %[1]s | btrfs receive -q replica", name, parent)
	paths := map[*Local]string{l.source: name, l.target: "replica/" + name}
	for _, store := range keptBy {
		l.disk.add(paths[store])
		store.Add(Snapshot{Origin: btrfs.UUID{byte(l.days)}, Name: nameOfDay(l.days), Taken: december(l.days)}, l.disk.origins[0])
	}
}

// missingIn returns the count and the first paths of a restore of the missing files.
func (l *scopeLab) missingIn(req fileapi.RestoreFile) (lines []string) {
	l.t.Helper()
	l.must(l.Restore(l.t.Context(), req, func(status fileapi.FileRestore) error {
		lines = slices.Concat([]string{fmt.Sprint(status.MissingPaths)}, status.Missing, phrase.Strings(status.Warnings))
		return nil
	}))
	return lines
}

func (l *scopeLab) wantSameAsWalk(question string, ask func() []string) {
	l.t.Helper()
	l.stores = []Store{l.source, l.target}
	got := ask()
	l.stores = []Store{walkingStore{l.source}, walkingStore{l.target}}
	if want := ask(); !reflect.DeepEqual(got, want) {
		l.t.Errorf("%s: got %q\nwant %q", question, got, want)
	}
}

//test:long
func TestScope_AnswersLikeWalk(t *testing.T) {
	l := newScopeLab(t)
	for step, script := range searchSteps {
		l.disk.shell("cd share; (%s); mkdir -p random", script)
		l.must(btrfstest.Mutate(filepath.Join(l.share, "random"), uint64(step), 25))
		for _, folder := range []string{"photos", "photos/random"} {
			if step > 0 {
				l.wantAnswersLikeWalk(folder)
			}
		}
		switch step % 4 {
		case 0:
			l.replicate(l.source, l.target)
		case 1:
			l.replicate(l.source)
		default:
			l.replicate(l.target)
		}
	}
}

func (l *scopeLab) wantAnswersLikeWalk(folder string) {
	l.t.Helper()
	newest := nameOfDay(l.days)
	older := nameOfDay((l.days + 1) / 2)
	for _, ends := range [][2]string{{newest, ""}, {older, ""}, {older, newest}} {
		req := fileapi.DiffSnapshots{Path: folder, From: ends[0], To: ends[1], Limit: 500}
		l.wantSameAsWalk(fmt.Sprint("diff ", req), func() []string { return l.changesIn(req) })
	}
	for _, at := range []string{"", older} {
		l.wantSameAsWalk(fmt.Sprint("deleted in ", folder, " at ", at), func() []string { return l.deletedIn(folder, at) })
	}
	restore := fileapi.RestoreFile{Path: folder, Since: newest}
	restore.DryRun = true
	l.wantSameAsWalk(fmt.Sprint("restore ", restore), func() []string { return l.missingIn(restore) })
}

//test:full
func TestScope_SmallJobsSearchOnlyChanges(t *testing.T) {
	l := newScopeLab(t)
	l.disk.shell("cd share; mkdir a b; for n in $(seq 200); do echo $n | tee a/$n >b/$n; done; ln a/3 b/link")
	l.replicate(l.target)
	l.disk.shell("rm share/a/1")
	l.replicate(l.source, l.target)
	l.disk.shell("cd share; cat a/* >/dev/null; rm b/2; echo more >>a/3; touch b/new")
	source := &recordingStore{Store: l.source}
	target := &recordingStore{Store: l.target}
	l.stores = []Store{source, target}

	want := []string{"deleted a/1", "modified a/3", "deleted b/2", "modified b/link", "added b/new"}
	if got := l.changesIn(fileapi.DiffSnapshots{Path: "photos", From: nameOfDay(1)}); !slices.Equal(got, want) {
		t.Errorf("changes are %q, want %q", got, want)
	}
	want = []string{"a/1 " + nameOfDay(1), "b/2 " + nameOfDay(2)}
	if got := l.deletedIn("photos", ""); !slices.Equal(got, want) {
		t.Errorf("deleted paths are %q, want %q", got, want)
	}
	l.missingIn(fileapi.RestoreFile{Path: "photos"})
	if got := l.shell(l.share, "cat a/1 b/2 a/3"); got != "1 2 3 more" {
		t.Errorf("after the restore, the files have %q", got)
	}
	if searched := slices.Concat(source.paths, target.paths); len(searched) > 20 {
		t.Errorf("the searches returned %d paths", len(searched))
	}

	l.disk.shell("mkdir elsewhere")
	l.missingIn(fileapi.RestoreFile{Path: "photos", To: filepath.Join(l.disk.pool.Path(), "elsewhere")})
	if got := l.shell(l.disk.pool.Path(), "cat elsewhere/a/1 elsewhere/b/200"); got != "1 200" {
		t.Errorf("another destination got %q", got)
	}
}

func TestScope_IncludesMountsInLiveShare(t *testing.T) {
	l := newScopeLab(t)
	l.disk.shell("mkdir share/covered; touch share/covered/file")
	l.replicate(l.source)
	l.disk.shell("mount -t tmpfs none share/covered")
	defer l.disk.shell("umount share/covered")
	want := []string{"deleted covered", "deleted covered/file"}
	if got := l.changesIn(fileapi.DiffSnapshots{Path: "photos", From: "latest"}); !slices.Equal(got, want) {
		t.Errorf("changes are %q, want %q", got, want)
	}
}

//test:full
func TestScope_FindsDeletionWhileClientWrites(t *testing.T) {
	l := newScopeLab(t)
	l.disk.shell("cd share; seq 1000 1300 | xargs touch")
	l.replicate(l.source)
	l.disk.shell("rm share/1100")
	written := make(chan error, 1)
	go func() {
		// The new names are as long as the deleted one, so the size of the directory says nothing.
		client := exec.Command("sh", "-ec", "for n in $(seq 2000 2200); do mkdir $n; touch $n/x; rm -r $n; done")
		client.Dir = l.share
		written <- client.Run()
	}()
	for {
		changes := l.changesIn(fileapi.DiffSnapshots{Path: "photos", From: "latest"})
		if deleted := l.deletedIn("photos", ""); len(deleted) != 1 || !slices.Contains(changes, "deleted 1100") {
			t.Errorf("deleted paths are %q, and changes %q", deleted, changes)
		}
		select {
		case err := <-written:
			l.must(err)
			return
		default:
		}
	}
}
