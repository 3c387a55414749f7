package main

import (
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func useTree(t *testing.T, files fstest.MapFS) {
	t.Helper()
	t.Chdir(t.TempDir())
	if err := os.CopyFS(".", files); err != nil {
		t.Fatal(err)
	}
}

func source(lines ...string) *fstest.MapFile {
	return &fstest.MapFile{Data: []byte(strings.Join(lines, "\n"))}
}

func TestPlan_TiersRunEachTestOnce(t *testing.T) {
	useTree(t, fstest.MapFS{
		"p/a_test.go": source("package p", "func TestMain() {}", "func Testable() {}", "func TestA() {}", "//test:full", "func FuzzB() {}"),
		"p/b_test.go": source("//go:build !race", "", "package p", "func TestBulk() {}", "func BenchmarkByHand() {}"),
		"p/c_test.go": source("//go:build root", "", "package p", "func TestC() {}", "func TestD() {}", "//test:long", "func TestE() {}"),

		"test/p/a_test.go": source("package p", `import "btrmesh/test/support/meshtest"`,
			"func TestF() {}", "//test:race", "func TestG() {}", "func BenchmarkH() {}"),
		"p/testdata/x_test.go": source("package x", "func TestFixture() {}"),
	})
	suites, err := discover()
	if err != nil {
		t.Fatal(err)
	}
	for level, want := range map[string][]string{
		"default": {"root TestC", "root TestD", "plain TestF TestG", "plain TestA TestBulk"},
		"full":    {"race TestG", "plain FuzzB", "race TestA"},
		"long":    {"root TestE", "race TestF", "race FuzzB", "fuzz FuzzB", "bench BenchmarkH"},
	} {
		selected, err := parseSelection(level, "")
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, j := range plan(suites, selected) {
			got = append(got, string(j.mode)+" "+strings.Join(j.tests, " "))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: jobs are %q, want %q", level, got, want)
		}
	}
}

func TestPlan_GivesNamesakesSeparatePrograms(t *testing.T) {
	selected, err := parseSelection("default", "")
	if err != nil {
		t.Fatal(err)
	}
	tests := []test{{name: "TestA", tier: defaultTier}}
	var got []string
	for _, j := range plan([]suite{{dir: "a/p", tests: tests}, {dir: "b/p", tests: tests}, {dir: "b/q", tests: tests}}, selected) {
		got = append(got, j.program(""))
	}
	if want := []string{"tests/0/p.test", "tests/1/p.test", "tests/0/q.test"}; !slices.Equal(got, want) {
		t.Errorf("programs are %q, want %q", got, want)
	}
}

func TestDiscover_RejectsUnknownDirective(t *testing.T) {
	useTree(t, fstest.MapFS{"p/a_test.go": source("package p", "//test:never", "func TestA() {}")})
	if _, err := discover(); err == nil || !strings.Contains(err.Error(), "TestA: unknown directive") {
		t.Errorf("error is %v", err)
	}
}
