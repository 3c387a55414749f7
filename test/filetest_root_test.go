//go:build root

package test

import (
	"strings"
	"testing"

	"btrmesh/mesh/control"
)

func TestFileTest_FailureStandsUntilItsFilePasses(t *testing.T) {
	t.Parallel()
	f := newFileLab(t, poolSize)
	f.commit("echo good >a.txt; head -c 3M /dev/urandom >b.bin")
	hasSuccess := func() bool {
		status, _, _ := f.a.run("status", "--json")
		return strings.Contains(status, "restore_tested_at")
	}
	f.a.must("file", "test", "photos/a.txt")
	if !hasSuccess() {
		t.Error("the first test was not recorded")
	}

	f.corruptReplica("b.bin", 2<<20)
	f.a.refuses(control.ExitFailure, "b.bin", "file", "test", "photos/b.bin")
	f.a.awaitWarning("restore.test_failed")
	f.a.must("file", "test", "photos/a.txt")
	if hasSuccess() {
		t.Error("a success hides the failure")
	}

	f.b.must("replica", "repair", "photos@nas-a")
	if out := f.a.must("file", "test"); !strings.Contains(out, "b.restore-test") || !hasSuccess() {
		t.Errorf("the failed test was not repeated and recorded: %s", out)
	}
	f.shell("cmp b.bin b.restore-test.bin")
	f.a.eventually(patience, "the warning ends", func() bool {
		status, _, _ := f.a.run("status", "--json")
		return !strings.Contains(status, "restore.test_failed")
	})
}
