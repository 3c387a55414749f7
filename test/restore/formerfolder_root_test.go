//go:build root

package restore

import (
	"strings"
	"testing"
)

//test:full
func TestRecover_FollowsAConvertedPartToItsFolder(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ copied, from, to string }{
		"renamed part":         {from: "raw", to: "negatives"},
		"inside a copied part": {copied: "photos/raw", from: "raw/2026", to: "raw/last-year"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, _, _ := newFolderLab(t, "task", "add", "photos", "--recursive=false", "--to", "nas-b", "--every", "1h", "--keep-target", "1")
			a.Must("share", "convert", "photos/raw")
			a.Must("share", "convert", "photos/raw/2026")
			a.InPool(`for top in good photos; do mv $top/` + c.from + ` $top/` + c.to + `; done`)
			if c.copied != "" {
				a.Must("task", "add", c.copied, "--recursive=false", "--to", "nas-b", "--every", "1h", "--keep-target", "1")
			}
			for range 2 {
				a.InPool(`echo more | tee -a good/log >>photos/log`)
				a.Run("sync") // it reports the part
			}
			pasteFolderRestore(t, a, "restore", "photos-nas-b", "--as", "second")
			a.InPool(`diff -r good second`)
			good := t.TempDir() + "/good"
			a.InPool(`cp -a good ` + good)
			a.ReplaceDisk()
			a.Must("recover", "--yes")
			a.InPool(`diff -r photos ` + good)
		})
	}
}

//test:full
func TestRecover_DoesNotCallAPartInARestoredFolderLost(t *testing.T) {
	t.Parallel()
	a, _, _ := newFolderLab(t, "task", "add", "photos", "--recursive=false", "--to", "nas-b", "--every", "1h")
	parts := []string{"photos/raw", "photos/raw/2026"}
	for _, part := range parts {
		a.Must("share", "convert", part)
	}
	a.Run("sync") // it reports the parts
	for _, part := range parts {
		a.Must("task", "add", part, "--local-only", "--every", "1h")
	}
	a.ReplaceDisk()
	stdout, stderr, _ := a.Run("recover", "--yes")
	a.InPool(`cmp photos/7 photos/raw/2026/7`)
	if output := stdout + stderr; strings.Contains(output, "is lost") || strings.Contains(output, "never copied") {
		t.Errorf("the recovery misses files that it has restored:\n%s", output)
	}
}

//test:full
func TestConvert_RefusesMoreThanASnapshotCanRecord(t *testing.T) {
	t.Parallel()
	a, _, _ := newFolderLab(t, "task", "add", "photos", "--recursive=false", "--to", "nas-b", "--every", "1h")
	deep := "photos/" + strings.Repeat(strings.Repeat("&", 240)+"/", 4) // its record takes 7 bytes for each character
	a.InPool(`for n in 1 2 3 4; do mkdir -p '` + deep + `'$n; done`)
	for _, name := range []string{"1", "2", "3"} {
		a.Must("share", "convert", deep+name)
	}
	for _, flag := range []string{"--dry-run", "--yes"} {
		if _, out, code := a.Run("share", "convert", deep+"4", flag); code == 0 || !strings.Contains(out, "they record 3 conversions") {
			t.Errorf("%s: exit code %d: %s", flag, code, out)
		}
	}
	a.InPool(`[ "$(stat -c %i '` + deep + `4')" != 256 ]`)
	a.Must("task", "run", "photos-nas-b", "--wait")
}

//test:full
func TestRecover_HintFindsAFolderThatWasRenamedBeforeItsConversion(t *testing.T) {
	t.Parallel()
	a, _, _ := newFolderLab(t, "task", "add", "photos", "--recursive=false", "--to", "nas-b", "--every", "1h")
	good := t.TempDir() + "/good"
	a.InPool(`mv photos/raw photos/negatives; cp -a good ` + good)
	a.Must("share", "convert", "photos/negatives")
	a.Run("sync") // it reports the part
	a.ReplaceDisk()
	pasteFolderRestore(t, a, "recover", "--yes", "--allow-missing")
	a.InPool(`diff -r photos/raw ` + good + `/raw`)
}
