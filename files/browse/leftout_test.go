package browse

import (
	"strings"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/files/fileapi"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
)

// refill restores the missing files of the share, and checks that a dry run predicts the result.
func (f *fixture) refill(at string) (warnings string) {
	f.t.Helper()
	var results [2]fileapi.FileRestore
	for i, isDry := range []bool{true, false} {
		req := fileapi.RestoreFile{Path: "photos", At: at, DryRun: isDry}
		err := f.Restore(f.t.Context(), req, func(r fileapi.FileRestore) error {
			results[i] = r
			return nil
		})
		if err != nil {
			f.t.Fatal(err)
		}
	}
	if planned, done := results[0].Missing, results[1].Missing; len(planned) != len(done) {
		f.t.Errorf("planned %q, restored %q", planned, done)
	}
	return strings.Join(phrase.Strings(results[1].Warnings), "\n")
}

func TestRestore_MissingPassesOverRejectedStates(t *testing.T) {
	f := newFixture(t, "mkdir d; echo good | tee a d/b", "mkdir d; echo bad | tee a d/b.locked ransom", "true")
	share := btrfs.UUID{99}
	rollback := model.Rollback{To: btrfs.UUID{1}, Share: share, Sequence: 1, Left: 2}
	for i, p := range []model.Provenance{{Sequence: 1}, {Sequence: 2}, {Sequence: 3, Rollback: rollback}} {
		f.setProvenance(i, p)
		f.local.snapshots[i].Share = share
	}
	warnings := f.refill("")
	if got := f.shell(f.share, listFiles); got != "./a=good ./d/b=good" || !strings.Contains(warnings, "ransom") {
		t.Fatalf("files: %s; warnings: %s", got, warnings)
	}
	if err := f.restore(t.Context(), fileapi.RestoreFile{Path: "photos/ransom"}); err != nil {
		t.Errorf("a request for a rejected file: %v", err)
	}
	f.refill("20261202T120000Z")
	if got := f.shell(f.share, listFiles); got != "./a=good ./d/b=good ./d/b.locked=bad ./ransom=bad" {
		t.Errorf("after explicit requests: %s", got)
	}
}

func TestRestore_MissingKeepsJournalWithItsDatabase(t *testing.T) {
	const open, whole = "echo 1 | tee db db-wal; touch -d @1 db", "./db=1 ./db-wal=1"
	for name, test := range map[string]struct{ older, newer, live, at, want string }{
		"changed":            {older: open + "; touch db-shm db-journal db.wal", live: "echo 22 >db", want: "./db=22"},
		"same size and time": {older: open, live: "echo 2 >db; touch -d @1 db", want: "./db=2"},
		"with a time":        {older: open, live: "echo 2 >db", at: "2026-12-01", want: "./db=2"},
		"a newer is deleted": {older: open, newer: "echo 2 >db", want: "./db=2"},
		"created again":      {older: "echo 1 >db-wal", live: "echo 2 >db", want: "./db=2"},
		"in a lost folder":   {older: "mkdir d; cd d; " + open, newer: "mkdir d; echo 2 >d/db", want: "./d/db=2"},
		"unchanged":          {older: open, live: "echo 1 >db", want: whole},
		"both deleted":       {older: open, want: whole},
		"no database":        {older: "echo 1 | tee a-journal b-journal", live: "mkdir a", want: "./a-journal=1 ./b-journal=1"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, test.older, test.newer)
			f.shell(f.share, test.live)
			warnings := f.refill(test.at)
			isLeftOut := !strings.Contains(test.want, "-")
			if got := f.shell(f.share, listFiles); got != test.want || strings.Contains(warnings, "db-wal") != isLeftOut {
				t.Errorf("the share has %s, want %s; warnings: %s", got, test.want, warnings)
			}
		})
	}
}

func TestRestore_MissingAtLatestLooksPastSavedState(t *testing.T) {
	f := newFixture(t, "echo 1 >early", "echo 2 >deleted", "echo 3 >unsent")
	f.Saved = func(origin btrfs.UUID) bool { return origin == btrfs.UUID{3} }
	f.refill("latest")
	if got := f.shell(f.share, listFiles); got != "./deleted=2 ./unsent=3" {
		t.Errorf("the share has %s", got)
	}
}

func TestRestore_MissingPutsNoDatabaseBesideANewerJournal(t *testing.T) {
	f := newFixture(t, "echo 1 | tee db other same same-wal")
	f.shell(f.share, "echo 2 >db-wal; echo 1 >same-wal")
	err := f.restore(t.Context(), fileapi.RestoreFile{Path: "photos"})
	if err == nil || !strings.Contains(problem.AsError(err).Text(), "db-wal") {
		t.Errorf("the restore ended with %v, want an error that names the journal", err)
	}
	if got := f.shell(f.share, "echo *"); got != "db-wal other same same-wal" {
		t.Errorf("the share has %s", got)
	}
}

func TestRestore_SuggestsNoVersionThatARollbackRejected(t *testing.T) {
	f := newFixture(t, "echo first >a", "echo good >a", "echo encrypted >a", "echo good >a")
	share := btrfs.UUID{99}
	rollback := model.Rollback{To: btrfs.UUID{2}, Share: share, Sequence: 2, Left: 3}
	for i, p := range []model.Provenance{{Sequence: 1}, {Sequence: 2}, {Sequence: 3}, {Sequence: 4, Rollback: rollback}} {
		f.setProvenance(i, p)
		f.local.snapshots[i].Share = share
	}
	f.shell(f.share, "cp -p "+f.dirs[btrfs.UUID{4}]+"/a .")
	err := f.restore(t.Context(), fileapi.RestoreFile{Path: "photos/a", Overwrite: true})
	if rejected := btrfs.SnapshotName(december(3)); err == nil || strings.Contains(problem.AsError(err).Text(), rejected) {
		t.Errorf("the restore ended with %v, want a refusal that does not suggest snapshot %s", err, rejected)
	}
}
