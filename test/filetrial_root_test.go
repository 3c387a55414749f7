//go:build root

package test

import (
	"strings"
	"testing"
)

func TestFileTest_RestoresFromTheCopyAndOverwritesNothing(t *testing.T) {
	f := newFileLab(t, 512<<20)
	f.commit(`mkdir 2026; echo hidden > .cache.db; : > 0-empty.txt; echo sand > 2026/beach.jpg`)
	f.shell(`echo edited > 2026/beach.jpg; echo mine > 2026/beach.restore-test.jpg`)

	f.a.must("file", "test", "--dry-run")
	f.shell(`[ "$(ls 2026 | wc -l)" = 2 ]`)
	if out := f.a.must("file", "test"); !strings.Contains(out, "from nas-b:tank") {
		t.Errorf("output: %s", out)
	}
	f.wantText("2026/beach.restore-test-2.jpg", "sand\n")
	f.wantText("2026/beach.restore-test.jpg", "mine\n")
	f.wantText("2026/beach.jpg", "edited\n")
	if out := f.a.must("status", "--json"); !strings.Contains(out, "restore_tested_at") {
		t.Errorf("the status omits the test: %s", out)
	}
}
