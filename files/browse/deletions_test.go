package browse

import (
	"reflect"
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
)

func (f *fixture) mustRestore(req fileapi.RestoreFile) (result fileapi.FileRestore) {
	f.t.Helper()
	err := f.Restore(f.t.Context(), req, func(r fileapi.FileRestore) error {
		result = r
		return nil
	})
	if err != nil {
		f.t.Fatalf("%+v: %v %q", req, err, problem.AsError(err).Facts)
	}
	return result
}

func withThreeDeletions(t *testing.T) *fixture {
	t.Helper()
	return newFixture(t, "echo 1 | tee a b c", "echo 2 | tee b c", "echo 3 >c")
}

func TestRestore_SinceSelectsRecentDeletions(t *testing.T) {
	for since, want := range map[string]string{
		"2020-01-01":       "./a=1 ./b=2 ./c=3",
		"yesterday":        "./a=1 ./b=2 ./c=3",
		"2026-12-02 13:00": "./b=2 ./c=3",
		"20261202T120000Z": "./b=2 ./c=3",
		"today":            "./b=2 ./c=3",
		"2h":               "./b=2 ./c=3",
		"2 hours ago":      "./b=2 ./c=3",
		"latest":           "./c=3",
	} {
		f := withThreeDeletions(t)
		f.mustRestore(fileapi.RestoreFile{Path: "photos", Since: since})
		if got := f.shell(f.share, listFiles); got != want {
			t.Errorf("since %s: the share has %s, want %s", since, got, want)
		}
	}
}

func TestRestore_SinceIncludesDeletionsWhileTheClockWasBehind(t *testing.T) {
	f := newFixture(t, "echo 1 | tee old a", "echo 2 >a")
	for i, script := range []string{"echo 3 >b", "true"} {
		id := btrfs.UUID{0xff, byte(i)}
		f.dirs[id] = t.TempDir()
		f.shell(f.dirs[id], script)
		taken := december(i+1).AddDate(-1, 0, 0)
		f.local.Add(Snapshot{Origin: id, Name: btrfs.SnapshotName(taken), Taken: taken}, id)
	}
	f.mustRestore(fileapi.RestoreFile{Path: "photos", Since: "today"})
	if got, want := f.shell(f.share, listFiles), "./a=2 ./b=3"; got != want {
		t.Errorf("the share has %s, want %s", got, want)
	}
}

func TestRestore_SinceRefusesBadInput(t *testing.T) {
	f := withThreeDeletions(t)
	for _, req := range []fileapi.RestoreFile{
		{Path: "photos", Since: "soon"},
		{Path: "photos", Since: "2030-01-01"},
		{Path: "photos", Since: "today", At: "latest"},
		{Path: "photos", Since: "today", Overwrite: true},
		{Path: "photos/a", Since: "today"},
	} {
		if err := f.restore(t.Context(), req); err == nil || problem.AsError(err).Code != problem.CodeUsage || f.shell(f.share, "ls") != "" {
			t.Errorf("%+v: %v", req, err)
		}
	}
}

func TestRestore_GroupsByTimeOfDeletion(t *testing.T) {
	want := []fileapi.Deletion{
		{LastSeenAt: december(3), Count: 1, Paths: []string{"c"}},
		{LastSeenAt: december(2), GoneAt: december(3), Count: 1, Paths: []string{"b"}},
		{LastSeenAt: december(1), GoneAt: december(2), Count: 1, Paths: []string{"a"}},
	}
	f := withThreeDeletions(t)
	for _, dry := range []bool{true, false} {
		got := f.mustRestore(fileapi.RestoreFile{Path: "photos", DryRun: dry}).Deletions
		if !reflect.DeepEqual(got, want) {
			t.Errorf("dry run %t: the groups are %+v", dry, got)
		}
	}
}

func TestRestore_OverwriteNamesTheFilesThatItLeft(t *testing.T) {
	f := newFixture(t, "mkdir -p d/sub; echo old | tee d/db d/sub/f")
	f.shell(f.share, "mkdir -p d/sub d/new; echo new | tee d/db d/db-wal d/sub/g d/new/h outside")
	f.withSaves("true")
	result := f.mustRestore(fileapi.RestoreFile{Path: "photos/d", At: "latest", Overwrite: true})
	if strings.Join(result.Left, " ") != "db-wal new sub/g" || !result.CanRollBack {
		t.Errorf("result: %+v", result)
	}
	if got := f.shell(f.share+"/d", listFiles); got != "./db=old ./db-wal=new ./new/h=new ./sub/f=old ./sub/g=new" {
		t.Errorf("the folder has %s", got)
	}
}
