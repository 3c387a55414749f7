//go:build root

package test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"btrmesh/mesh/control"
)

// paste runs the last btrmesh command in a text.
func (f *fileLab) paste(text string) string {
	f.tb.Helper()
	commands := regexp.MustCompile(`sudo btrmesh (.*)`).FindAllStringSubmatch(text, -1)
	if len(commands) == 0 {
		f.tb.Fatalf("no command in %q", text)
	}
	return f.a.must(strings.Fields(commands[len(commands)-1][1])...)
}

func (f *fileLab) sync(script string) {
	f.tb.Helper()
	f.shell(script)
	f.a.must("sync")
}

func TestRestore_MissingFilesPreviousVersionAndUndo(t *testing.T) {
	f := newFileLab(t, 1<<30)
	f.shell("btrfs subvolume create raw; mkdir 2026; printf one | tee 2026/{a,b,edited} raw/{r,s} report")
	t.Log(f.a.must("protect", "--keep-source", "1"))
	t.Log(f.a.must("sync"))
	f.sync("rm 2026/a raw/r")
	f.sync("rm 2026/b; printf damaged >report")
	f.sync("printf two >other")
	f.shell("printf mine >2026/edited")

	f.a.refuses(control.ExitConflict, "hint: sudo btrmesh restore photos/2026", "file", "restore", "photos/2026")
	t.Log(f.a.must("restore", "photos", "--dry-run"))
	t.Log(f.a.must("restore", "photos"))
	for name, want := range map[string]string{"2026/a": "one", "2026/b": "one", "raw/r": "one", "2026/edited": "mine", "report": "damaged"} {
		f.wantText(name, want)
	}

	_, offer, code := f.a.run("restore", filepath.Join(f.share, "report"), "--overwrite")
	if code != control.ExitConflict {
		t.Fatalf("exit %d: %s", code, offer)
	}
	done := f.paste(offer)
	t.Log(offer, done)
	f.wantText("report", "one")
	f.b.eventually(patience, "the restored file is the newest on the target", func() bool {
		content, err := os.ReadFile(filepath.Join(f.b.pool.Path(), ".btrmesh/replicas/nas-a/photos/latest/report"))
		return err == nil && string(content) == "one"
	})
	f.paste(done)
	f.wantText("report", "damaged")

	// The state that an overwrite has saved must not become the version that the next one restores.
	f.sync("printf synced | tee 2026/edited raw/s")
	f.a.must("service", "off") // otherwise a run that follows the sync can send the unsent state
	f.shell("printf unsent | tee 2026/edited raw/s")
	f.a.must("restore", "photos/2026/edited", "--overwrite")
	f.shell("printf later >2026/edited")
	done = f.a.must("restore", "photos", "--overwrite")
	f.wantText("2026/edited", "synced")
	f.wantText("raw/s", "synced")
	f.a.must("service", "on")
	f.sync("printf three >other")
	f.sync("printf four >other")
	f.paste(done)
	f.wantText("2026/edited", "later")
	f.wantText("raw/s", "unsent")

	f.a.must("sync")
	for _, a := range []*appliance{f.a, f.b} {
		status := a.must("status", "photos")
		t.Log(status)
		if !regexp.MustCompile(`^photos is safe\n\nphotos on nas-a:tank, about \S+ KiB\n  \d+ snapshots, back to`).MatchString(status) {
			t.Errorf("unexpected status on %s", a.name)
		}
	}

	f.shell("btrfs subvolume delete raw")
	f.a.must("restore", "photos")
	f.wantText("raw/s", "unsent")
}

func TestRestore_FolderAfterRollbackAndUndo(t *testing.T) {
	f := newFileLab(t, 1<<30)
	wantFiles := func(want string) {
		t.Helper()
		f.shell(`got=$(grep -r . | sort | xargs); echo "$got"; test "$got" = "` + want + `"`)
	}
	f.shell("btrfs subvolume create raw; printf good | tee a raw/r")
	f.a.must("protect", "--keep-source", "1", "--every", "1h")
	f.a.must("sync")
	good := items[control.ReplicaSnapshot](f.b, "replica", "snapshots", "photos@nas-a")[0].Name
	f.sync("printf bad | tee a early raw/early") // only nas-b keeps this state
	f.sync("rm early raw/early; printf bad >late")
	f.a.must("rollback", "photos", "--to", good, "--yes")
	f.sync("rm a raw/r")
	f.shell("printf mine >unsent")

	done := f.a.must("restore", "photos")
	t.Log(done)
	wantFiles("a:good raw/r:good unsent:mine")
	f.paste(regexp.MustCompile(`sudo btrmesh rollback [^#\n]*`).FindString(done) + " --yes")
	wantFiles("unsent:mine")
	f.a.must("restore", "photos")
	wantFiles("a:good raw/r:good unsent:mine")

	f.a.must("rollback", "photos", "--to", good, "--yes")
	f.a.must("rollback", "photos", "--undo", "--yes")
	f.sync("rm unsent")
	f.a.must("restore", "photos")
	f.a.must("restore", "photos/raw/early")
	wantFiles("a:good raw/early:bad raw/r:good unsent:mine")
}
