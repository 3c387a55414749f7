//go:build root

package restore

import (
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/control"
	"btrmesh/test/internal/lab"
)

//test:full
func TestFileFind_SearchesAllSharesByWords(t *testing.T) {
	t.Parallel()
	f := lab.NewFileLab(t, lab.PoolSize)
	a, b := f.A, f.B
	f.Commit(`mkdir album taxes; echo a >album/a; echo b >album/b; echo 25 >'taxes/Tax return 2025.pdf'; echo m >memo; echo p >'old photos'`)
	f.Commit(`rm 'taxes/Tax return 2025.pdf' album/b; mv album Italy; mv memo taxes`)
	awaitPruned(f)

	found := []string{"photos/taxes/Tax return 2025.pdf"}
	for _, words := range [][]string{
		{"return"}, {"2025 tax"}, {"2025", "tax"}, {"pdf", "photos", "2025"}, {a.Pool.Path(), "return"}, {f.Share, "2025", "tax"},
	} {
		wantRows(a, found, append([]string{"file", "find"}, words...)...)
	}
	wantRows(b, []string{"photos@nas-a/taxes/Tax return 2025.pdf"}, "file", "find", "2025 tax")
	wantRows(b, []string{"photos@nas-a/taxes/Tax return 2025.pdf"}, "file", "find", "2025 tax", "--from", b.Pool.Path())
	wantRows(a, nil, "file", "find", "photos", "2025 tax") // one pattern in one share
	wantRows(a, nil, "file", "find", "no such words")
	a.Refuses(control.ExitNotFound, "fotos", "file", "find", "fotos", "return")
	a.Refuses(control.ExitNotFound, "share_not_found", "file", "find", "2025", "tax", "--json")
	a.Refuses(control.ExitUsage, "needs DIR", "file", "ls")

	wantRows(a, []string{"photos/album/b", found[0]}, "file", "ls", "--deleted")
	if out := a.Must("restore", "photos", "--since", "yesterday", "--dry-run"); !strings.Contains(out, "memo to "+f.Share+"/taxes/memo") {
		t.Errorf("the dry run does not name the moved file:\n%s", out)
	}
	a.Refuses(control.ExitUsage, "excludes --overwrite", "restore", "photos", "--skip-moved", "--overwrite")
	a.Must("restore", "photos", "--since", "yesterday", "--skip-moved")
	f.WantText("album/b", "b\n")
	f.WantText("taxes/Tax return 2025.pdf", "25\n")
	f.Shell(`test ! -e memo; test ! -e album/a`)

	b.Kill(syscall.SIGTERM)
	out, notes, code := a.Run("file", "find", "memo")
	namesGap := strings.Contains(notes, "nas-b: pool tank was not searched")
	if code != control.ExitFailure || !strings.Contains(out, "photos/taxes/memo") || !namesGap {
		t.Errorf("with the target offline, find exits with %d and prints:\n%s%s", code, out, notes)
	}
}
