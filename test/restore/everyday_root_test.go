//go:build root

package restore

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
)

// paste runs the last btrmesh command in a text.
func paste(f *lab.FileLab, text string) string {
	f.Tb.Helper()
	commands := regexp.MustCompile(`sudo btrmesh (.*)`).FindAllStringSubmatch(text, -1)
	if len(commands) == 0 {
		f.Tb.Fatalf("no command in %q", text)
	}
	return f.A.Must(strings.Fields(commands[len(commands)-1][1])...)
}

func syncShares(f *lab.FileLab, script string) {
	f.Tb.Helper()
	f.Shell(script)
	f.A.Must("sync")
}

//test:full
func TestRestore_MissingFilesPreviousVersionAndUndo(t *testing.T) {
	f := lab.NewFileLab(t, 1<<30)
	f.Shell("btrfs subvolume create raw; mkdir 2026; printf one | tee 2026/{a,b,edited} raw/{r,s} report")
	t.Log(f.A.Must("protect", "--keep-source", "1"))
	t.Log(f.A.Must("sync"))
	syncShares(f, "rm 2026/a raw/r")
	syncShares(f, "rm 2026/b; printf damaged >report")
	syncShares(f, "printf two >other")
	f.Shell("printf mine >2026/edited")

	t.Log(f.A.Must("restore", "photos", "--dry-run"))
	t.Log(f.A.Must("restore", "photos"))
	for name, want := range map[string]string{"2026/a": "one", "2026/b": "one", "raw/r": "one", "2026/edited": "mine", "report": "damaged"} {
		f.WantText(name, want)
	}

	_, offer, code := f.A.Run("restore", filepath.Join(f.Share, "report"), "--overwrite")
	if code != problem.ExitConflict {
		t.Fatalf("exit %d: %s", code, offer)
	}
	done := paste(f, offer)
	t.Log(offer, done)
	f.WantText("report", "one")
	f.B.Eventually(lab.Patience, "the restored file is the newest on the target", func() bool {
		content, err := os.ReadFile(filepath.Join(f.B.Pool.Path(), ".btrmesh/replicas/nas-a/photos/latest/report"))
		return err == nil && string(content) == "one"
	})
	paste(f, done)
	f.WantText("report", "damaged")

	// The state that an overwrite has saved must not become the version that the next one restores.
	syncShares(f, "printf synced | tee 2026/edited raw/s")
	f.A.Must("service", "off") // otherwise a run that follows the sync can send the unsent state
	f.Shell("printf unsent | tee 2026/edited raw/s")
	f.A.Must("restore", "photos/2026/edited", "--overwrite")
	f.Shell("printf later >2026/edited")
	done = f.A.Must("restore", "photos", "--overwrite")
	f.WantText("2026/edited", "synced")
	f.WantText("raw/s", "synced")
	f.A.Must("service", "on")
	syncShares(f, "printf three >other")
	syncShares(f, "printf four >other")
	paste(f, done)
	f.WantText("2026/edited", "later")
	f.WantText("raw/s", "unsent")

	f.A.Must("sync")
	for _, a := range []*lab.Appliance{f.A, f.B} {
		status := a.Must("status", "photos")
		t.Log(status)
		if !regexp.MustCompile(`^photos is safe\n\nphotos on nas-a:tank, about \S+ KiB\n  \d+ snapshots, back to`).MatchString(status) {
			t.Errorf("unexpected status on %s", a.Name)
		}
	}

	f.Shell("btrfs subvolume delete raw")
	f.A.Must("restore", "photos")
	f.WantText("raw/s", "unsent")
}

//test:full
func TestRestore_FolderAfterRollbackAndUndo(t *testing.T) {
	f := lab.NewFileLab(t, 1<<30)
	wantFiles := func(want string) {
		t.Helper()
		f.Shell(`got=$(grep -r . | sort | xargs); echo "$got"; test "$got" = "` + want + `"`)
	}
	f.Shell("btrfs subvolume create raw; printf good | tee a raw/r")
	f.A.Must("protect", "--keep-source", "1", "--every", "1h")
	f.A.Must("sync")
	good := lab.Items[control.Snapshot](f.B, "snapshot", "list", "photos@nas-a")[0].Name
	syncShares(f, "printf bad | tee a early raw/early") // only nas-b keeps this state
	syncShares(f, "rm early raw/early; printf bad >late")
	f.A.Must("rollback", "photos", "--to", good, "--yes")
	syncShares(f, "rm a raw/r")
	f.Shell("printf mine >unsent")

	done := f.A.Must("restore", "photos")
	t.Log(done)
	wantFiles("a:good raw/r:good unsent:mine")
	paste(f, regexp.MustCompile(`sudo btrmesh restore .* --undo`).FindString(done))
	wantFiles("unsent:mine")
	f.A.Must("restore", "photos")
	wantFiles("a:good raw/r:good unsent:mine")

	f.A.Must("rollback", "photos", "--to", good, "--yes")
	f.A.Must("rollback", "photos", "--undo", "--yes")
	syncShares(f, "rm unsent")
	f.A.Must("restore", "photos")
	f.A.Must("restore", "photos/raw/early")
	wantFiles("a:good raw/early:bad raw/r:good unsent:mine")
}

//test:full
func TestRestore_OverwritesPushNoHistoryOut(t *testing.T) {
	f := lab.NewFileLab(t, 1<<30)
	f.Shell("printf old | tee a b c")
	f.A.Must("protect", "--every", "1h", "--keep-target", "last=3,hourly=0,daily=0,weekly=0,monthly=0")
	f.A.Must("sync")
	first := lab.Items[control.Snapshot](f.B, "snapshot", "list", "photos@nas-a")[0].Name
	syncShares(f, "printf new | tee a b c")
	for _, name := range []string{"a", "b", "c"} {
		f.A.Must("restore", "photos/"+name, "--at", first, "--overwrite")
		f.A.Must("sync")
		f.WantText(name, "old")
	}
	if kept := f.B.Must("snapshot", "list", "photos@nas-a"); !strings.Contains(kept, first) {
		t.Errorf("%s is gone:\n%s", first, kept)
	}
}

//test:full
func TestTypedName_FindsTheFormOfAMac(t *testing.T) {
	const typed, stored = "Vid\u00e9os", "Vide\u0301os"
	f := lab.NewFileLab(t, 1<<30)
	f.Shell("mkdir " + stored + "; printf one | tee " + stored + "/{a,b}")
	f.A.Must("protect", "--every", "1h")
	f.A.Must("sync")
	for _, args := range [][]string{
		{"restore", "photos/" + typed}, {"rollback", "photos/" + typed, "--to", "latest", "--yes"},
	} {
		for _, deletion := range []string{"rm " + stored + "/a", "rm -r " + stored} {
			f.Shell(deletion)
			first := lab.Items[control.Snapshot](f.B, "snapshot", "list", "photos@nas-a")
			if args[0] == "rollback" {
				args[3] = first[len(first)-1].Name
			}
			f.A.Must(args...)
			f.WantText(stored+"/a", "one")
		}
	}
	f.A.Must("restore", "photos/"+typed, "--undo", "--dry-run")
	f.A.Must("file", "ls", "photos/"+typed)
	f.A.Must("share", "convert", "photos/"+typed)
	f.Shell("btrfs subvolume show " + stored + "; test $(ls | wc -l) = 1")
}
