package browse

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
)

// withCopy gives the only snapshot of f a copy on nas-b, whose content a script creates.
func (f *fixture) withCopy(script string) *fixture {
	dir := f.t.TempDir()
	f.shell(dir, script)
	held := &Local{Open: func(btrfs.UUID) (*os.File, error) { return os.Open(dir) }}
	held.Add(Snapshot{Origin: btrfs.UUID{1}, Name: btrfs.SnapshotName(december(1)), Taken: december(1)}, btrfs.UUID{1})
	f.Shares[0].Locations = func(context.Context) []Location {
		return []Location{
			{Appliance: "nas-a", Pool: "tank", Store: f.local, Takes: true},
			{Appliance: "nas-b", Pool: "tank", Store: held, Remote: true},
		}
	}
	return f
}

func TestTestRestore_ReportsCopyThatDiffers(t *testing.T) {
	f := newFixture(t, "echo sand >beach.jpg; touch -d @1 beach.jpg").withCopy("echo sanD >beach.jpg; touch -d @1 beach.jpg")
	f.shell(f.share, "echo edited >beach.jpg")
	_, err := f.TestRestore(t.Context(), fileapi.TestRestore{})
	if _, failed := errors.AsType[*TrialError](err); !failed || problem.AsError(err).Code != problem.CodeReplicaDamaged {
		t.Errorf("error %v", err)
	}
	if got := f.shell(f.share, "cat beach.restore-test.jpg"); got != "sanD" {
		t.Errorf("restored %q, which is not the content of the copy", got)
	}
}

func TestTestRestore_ChoosesFile(t *testing.T) {
	for _, c := range []struct{ snapshot, live, path, want string }{
		{"echo 1 >.a.txt; echo 1 >b.sh; chmod +x b.sh; : >c.txt; echo 1 >d.txt", "true", "", "d.restore-test.txt"},
		{"mkdir a; echo 1 >a/gone.txt; echo 1 >b", "rm -r a", "photos", "b.restore-test"},
		{"echo 1 >a.txt; echo 1 >b.txt", "rm a.txt", "", "b.restore-test.txt"},
		{"echo 1 >a.txt", "rm a.txt", "photos/a.txt", ""},
		{"mkdir a; echo 1 >a/x.txt; echo 1 >b.txt", `mv a/x.txt "$OUTSIDE"; rmdir a; ln -s "$OUTSIDE" a`, "", "b.restore-test.txt"},
		{"echo 1 >a.txt; echo 1 >b.txt", "ln -s nowhere b.restore-test.txt", "photos/b.txt", "b.restore-test-2.txt"},
		{"truncate -s 65M large.iso; ln -s large.iso link.txt", "true", "", ""},
	} {
		f := newFixture(t, c.snapshot).withCopy(c.snapshot)
		f.shell(f.share, c.snapshot+"; "+c.live)
		test, err := f.TestRestore(t.Context(), fileapi.TestRestore{Path: c.path})
		if c.want == "" {
			if err == nil || !strings.Contains(err.Error(), "no file of up to") {
				t.Errorf("%s: %+v, %v", c.snapshot, test, err)
			}
			continue
		}
		if err != nil || test.To != f.share+"/"+c.want || f.shell(f.share, "cat "+c.want) != "1" {
			t.Errorf("%s: %+v, %v; want %s", c.snapshot, test, err, c.want)
		}
	}
}
