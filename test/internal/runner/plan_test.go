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
		"p/b_test.go": source("//go:build !race", "", "package p", "func TestBulk() {}"),
		"p/c_test.go": source("//go:build root", "", "package p", "func TestC() {}", "func TestD() {}", "//test:long", "func TestE() {}"),

		"p/testdata/x_test.go": source("package x", "func TestFixture() {}"),
	})
	suites, err := discover()
	if err != nil {
		t.Fatal(err)
	}
	for level, want := range map[string][]string{
		"default": {"root TestC", "root TestD", "plain TestA TestBulk"},
		"full":    {"plain FuzzB", "race TestA FuzzB"},
		"long":    {"root TestE"},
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

func TestDiscover_RejectsUnknownDirective(t *testing.T) {
	useTree(t, fstest.MapFS{"p/a_test.go": source("package p", "//test:never", "func TestA() {}")})
	if _, err := discover(); err == nil || !strings.Contains(err.Error(), "TestA: unknown directive") {
		t.Errorf("error is %v", err)
	}
}
