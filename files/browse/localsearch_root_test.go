//go:build root

package browse

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/filetree"
	"btrmesh/test/support/btrfstest"
)

// searchLab takes snapshots on real btrfs.
type searchLab struct {
	tb      testing.TB
	pool    *btrfs.Pool
	store   *Local
	origins []btrfs.UUID // newest first
}

func newSearchLab(tb testing.TB) *searchLab {
	tb.Helper()
	pool := btrfstest.NewPool(tb, btrfstest.PoolOptions{})
	l := &searchLab{tb: tb, pool: pool, store: &Local{Open: pool.OpenUUID, Changes: &ChangeCache{}}}
	l.shell("btrfs subvolume create share")
	return l
}

func (l *searchLab) shell(format string, args ...any) {
	l.tb.Helper()
	cmd := exec.Command("bash", "-ec", fmt.Sprintf(format, args...))
	cmd.Dir = l.pool.Path()
	if out, err := cmd.CombinedOutput(); err != nil {
		l.tb.Fatalf("%s: %v\n%s", cmd.Args[2], err, out)
	}
}

// add makes a read-only subvolume the newest snapshot.
func (l *searchLab) add(name string) {
	l.tb.Helper()
	dir, err := os.Open(filepath.Join(l.pool.Path(), name))
	if err != nil {
		l.tb.Fatal(err)
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	info, err := btrfs.Info(dir)
	if err != nil {
		l.tb.Fatal(err)
	}
	l.store.Add(Snapshot{Origin: info.UUID, Name: name}, info.UUID)
	l.origins = slices.Insert(l.origins, 0, info.UUID)
}

func (l *searchLab) search(q SearchQuery) []Match {
	l.tb.Helper()
	found, err := l.store.Search(l.tb.Context(), q)
	if err != nil {
		l.tb.Fatal(err)
	}
	return found
}

// walkEach answers a query with a complete walk of each snapshot.
func (l *searchLab) walkEach(q SearchQuery) []Match {
	l.tb.Helper()
	var all []Match
	for _, origin := range q.Snapshots {
		all = append(all, l.search(SearchQuery{Snapshots: []btrfs.UUID{origin}, Range: q.Range, Pattern: q.Pattern, Limit: q.Limit})...)
	}
	slices.SortStableFunc(all, func(a, b Match) int { return filetree.Compare(a.Entry.Path, b.Entry.Path) })
	all = slices.CompactFunc(all, func(a, b Match) bool { return a.Entry.Path == b.Entry.Path })
	return all[:min(len(all), q.Limit)]
}

func (l *searchLab) wantSameAsWalks(q SearchQuery) {
	l.tb.Helper()
	want := l.walkEach(q)
	for _, cache := range []*ChangeCache{nil, l.store.Changes} {
		l.store.Changes = cache
		got := l.search(q)
		for i := range max(len(got), len(want)) {
			if i >= len(got) || i >= len(want) || !reflect.DeepEqual(got[i], want[i]) {
				l.tb.Fatalf("%+v, pattern %q, limit %d, cached %t: match %d is\n%+v, want\n%+v", q.Range, q.Pattern, q.Limit,
					cache != nil, i, got[i:min(i+1, len(got))], want[i:min(i+1, len(want))])
			}
		}
	}
}

// searchSteps are the changes between snapshots. Each runs in the subvolume.
var searchSteps = []string{
	`mkdir -p a/b/c big other; touch a/b/c/f a/g other/h "$(printf 'a/x\377')"; cd big; seq -f %g-with-a-longer-name 1200 | xargs touch`,
	`rm big/600-*; ln a/g a/b/link; echo 1 >>other/h`,
	`mv a/b other/moved; touch other/moved/c/new; rm a/g`,
	`cd big; seq -f %g-with-a-longer-name 100 900 | xargs rm -f`, // drops whole leaves
	`btrfs subvolume create a/nested; touch a/nested/inner; mkdir a/.btrmesh-restore-X; touch a/.btrmesh-restore-X/{1,2}`,
	`rm a/.btrmesh-restore-X/1; mv big/1-with-a-longer-name big/1-with-a-longer-same`, // the size stays
	`btrfs subvolume delete a/nested; mkdir a/nested; touch a/nested/plain`,
	`mv a swap; mv other a; mv swap other`,
	`echo 2 >>a/h`,
	`rm -r a/moved/c; touch a/moved/c; ln -s moved a/symlink`,
	`rm -r a other/nested; btrfs subvolume create other/nested`,
	`mkdir -p a/b; touch a/b/again; rm big/1200-*`,
}

//test:full
func TestLocalSearch_EqualsWalkOfEachSnapshot(t *testing.T) {
	l := newSearchLab(t)
	change := func(dir string, step int) {
		l.shell("cd %s; (%s); mkdir -p random", dir, searchSteps[step])
		if err := btrfstest.Mutate(filepath.Join(l.pool.Path(), dir, "random"), uint64(step), 25); err != nil {
			t.Fatal(err)
		}
	}
	for step := range searchSteps { // as on a source
		change("share", step)
		l.shell("btrfs subvolume snapshot -r share source%d", step)
		l.add(fmt.Sprint("source", step))
	}
	sources := l.origins
	l.origins = nil
	for step := range searchSteps { // as on a target
		parent := ""
		if step > 0 {
			parent = fmt.Sprint("-p source", step-1)
		}
		l.shell("mkdir -p replica; btrfs send -q %s source%d | btrfs receive -q replica", parent, step)
		l.add(fmt.Sprint("replica/source", step))
	}
	l.shell(`btrfs subvolume snapshot replica/source2 branch; rm branch/big/7*; touch branch/big/only branch/a/only
		btrfs property set branch ro true`)
	l.add("branch")

	random := rand.New(rand.NewPCG(1, 2))
	for _, history := range [][]btrfs.UUID{sources, l.origins, slices.Concat(sources[:3], l.origins[9:])} {
		everything := SearchQuery{Snapshots: history, Range: filetree.Range{Dir: ".", Recursive: true}, Limit: maxMatches}
		l.wantSameAsWalks(everything)
		paths := l.search(everything)
		for range 40 {
			q := SearchQuery{
				Snapshots: slices.DeleteFunc(slices.Clone(history), func(btrfs.UUID) bool { return random.IntN(2) == 0 }), // retention
				Range:     filetree.Range{Dir: pick(random, ".", ".", "a", "a/b", "a/nested", "other/moved", "big"), Recursive: random.IntN(4) > 0},
				Pattern:   pick(random, "", "00-", "*e", "a/*"), Limit: pick(random, 3, 100, 400),
			}
			if random.IntN(3) == 0 {
				q.Range.After = pick(random, paths...).Entry.Path
			}
			if random.IntN(4) == 0 {
				slices.Reverse(q.Snapshots)
			}
			l.wantSameAsWalks(q)
		}
	}
}

func TestLocalSearch_RepeatOpensOnlySnapshotsWithMatches(t *testing.T) {
	l := newSearchLab(t)
	l.shell(`cd share; seq -f file%%g 10 | xargs touch; for n in $(seq 10); do btrfs subvolume snapshot -r . ../s$n; rm file$n; done`)
	for n := range 10 {
		l.add(fmt.Sprint("s", n+1))
	}
	q := SearchQuery{Snapshots: l.origins, Range: filetree.Range{Dir: ".", Recursive: true}, Pattern: "file2", Limit: 10}
	l.search(q)
	opened := map[btrfs.UUID]bool{}
	l.store.Open = func(uuid btrfs.UUID) (*os.File, error) {
		opened[uuid] = true
		return l.pool.OpenUUID(uuid)
	}
	q.Pattern = "file5"
	if found := l.search(q); len(found) != 1 || found[0].Snapshot != l.origins[5] || len(opened) != 2 {
		t.Errorf("found %+v in %d snapshots", found, len(opened))
	}
}

// A page visits only some directories. What it leaves in the cache must still serve other searches.
func TestLocalSearch_PageDoesNotHideLaterMatches(t *testing.T) {
	l := newSearchLab(t)
	l.shell(`cd share; mkdir -p a/old b c; touch a/old/{1,2} b/{1,2} c/{1,2}; btrfs subvolume snapshot -r . ../s1
		rm a/old/1 b/1 c/1; btrfs subvolume snapshot -r . ../s2
		rm -r a/old; btrfs subvolume snapshot -r . ../s3`)
	for n := range 3 {
		l.add(fmt.Sprint("s", n+1))
	}
	everything := SearchQuery{Snapshots: l.origins, Range: filetree.Range{Dir: ".", Recursive: true}, Limit: maxMatches}
	for _, after := range []string{"", "a/old", "b/2"} {
		for limit := 1; limit <= 5; limit++ {
			l.store.Changes = &ChangeCache{}
			page := everything
			page.Range.After = after
			page.Limit = limit
			l.wantSameAsWalks(page)
			l.wantSameAsWalks(everything)
		}
	}
}

func TestLocalSearch_IgnoresChangesInOtherDirectories(t *testing.T) {
	l := newSearchLab(t)
	l.shell(`cd share; mkdir -p still/deep busy; touch still/deep/file; seq -f busy/%%g 4000 | xargs touch
		for n in 1 2 3; do touch busy/*; rm busy/$n; btrfs subvolume snapshot -r . ../s$n; done`)
	for n := range 3 {
		l.add(fmt.Sprint("s", n+1))
	}
	opens := 0
	l.store.Open = func(uuid btrfs.UUID) (*os.File, error) {
		opens++
		return l.pool.OpenUUID(uuid)
	}
	found := l.search(SearchQuery{Snapshots: l.origins, Range: filetree.Range{Dir: "still", Recursive: true}, Pattern: "file", Limit: 10})
	// A snapshot that is walked is opened a second time, to confirm that it still exists.
	if walks := opens - len(l.origins); len(found) != 1 || walks != 1 {
		t.Errorf("found %+v in %d walks", found, walks)
	}
}

func TestLocalSearch_SurvivesDeletionOfComparedSnapshot(t *testing.T) {
	l := newSearchLab(t)
	l.shell(`cd share; touch 1 2 3; for n in 1 2 3; do btrfs subvolume snapshot -r . ../s$n; rm $n; done`)
	for n := range 3 {
		l.add(fmt.Sprint("s", n+1))
	}
	oldest := l.origins[2]
	l.store.Open = func(uuid btrfs.UUID) (*os.File, error) {
		if uuid == oldest { // s2 is open, and is compared with it next
			l.shell("if [ -e s2 ]; then btrfs subvolume delete -c s2; btrfs filesystem sync .; fi")
		}
		return l.pool.OpenUUID(uuid)
	}
	found := l.search(SearchQuery{Snapshots: l.origins, Range: filetree.Range{Dir: ".", Recursive: true}, Pattern: "1", Limit: 10})
	if len(found) != 1 || found[0].Snapshot != oldest {
		t.Errorf("found %+v", found)
	}
}

func pick[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

//test:full
func TestPathsNotIn_ReadsOnlyChanges(t *testing.T) {
	l := newSearchLab(t)
	l.shell(`mkdir share/big replica; cd share/big; seq 20000 | xargs touch; cd ../..
		for n in 0 1 2 3; do
			rm share/big/1000$n; echo $n >>share/big/5; touch share/big/new$n; btrfs subvolume snapshot -r share s$n
		done
		btrfs subvolume snapshot s0 replica/s0; btrfs property set replica/s0 ro true
		for n in 1 2 3; do
			btrfs subvolume snapshot replica/s$((n-1)) replica/s$n; rm replica/s$n/big/1000$n; echo >replica/s$n/big/$n
			btrfs property set replica/s$n ro true
		done
		btrfs subvolume delete replica/s2`)
	open := func(name string) *btrfs.NameTree {
		dir, err := os.Open(filepath.Join(l.pool.Path(), name))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = dir.Close() })
		names, err := btrfs.NewNameTree(dir)
		if err != nil {
			t.Fatal(err)
		}
		return names
	}
	for _, c := range []struct {
		older, newer string
		want         []string
	}{
		{"s1", "s3", []string{"big/10002", "big/10003"}},
		{"replica/s0", "replica/s1", []string{"big/10001"}},
		{"replica/s1", "replica/s3", []string{"big/10002", "big/10003"}},
	} {
		q := btrfs.NameQuery{Wanted: func(string) bool { return true }, MaxItems: minComparedItems} // of 80,000
		paths, err := open(c.older).PathsNotIn(t.Context(), open(c.newer), q)
		var got []string
		for _, p := range paths {
			got = append(got, p.Path)
		}
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s has %q beyond %s, %v; want %q", c.older, got, c.newer, err, c.want)
		}
	}
}
