package main

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
)

// A tier is a set of tests. Every test is in exactly one.
type tier string

const (
	defaultTier tier = "default"
	fullTier    tier = "full"
	longTier    tier = "long"
)

// Directives are lines in the comment of a test.
const (
	directivePrefix = "//test:"

	fullDirective  = "//test:full"  // moves the test to the full tier
	longDirective  = "//test:long"  // moves the test to the long tier
	raceDirective  = "//test:race"  // repeats a scenario or a slow test under the race detector in the full tier, instead of the long one
	splitDirective = "//test:split" // each case that the test passes to testtier.Split counts as a test
)

// test is a top-level test, fuzz target, example or benchmark.
type test struct {
	name         string
	tier         tier
	needsRoot    bool // its file has the build tag root
	allowsRace   bool // its file is built with the race detector and without the tag root
	isRaceSample bool // it has the raceDirective
	isSplit      bool // it has the splitDirective
}

func (t test) isBenchmark() bool { return strings.HasPrefix(t.name, "Benchmark") }

func (t test) isFuzzTarget() bool { return strings.HasPrefix(t.name, "Fuzz") }

// suite is the tests of one package.
type suite struct {
	dir     string   // relative to the top of the source tree
	imports []string // of its test files
	tests   []test
}

var testName = regexp.MustCompile(`^(Test|Fuzz|Example|Benchmark)([^a-z]|$)`)

// discover returns the tests of all packages below the working directory, including those of nested modules.
func discover() ([]suite, error) {
	var suites []suite
	err := filepath.WalkDir(".", func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() || dir == "." {
			return err
		}
		if entry.Name() == "testdata" || strings.HasPrefix(entry.Name(), ".") {
			return fs.SkipDir
		}
		s, err := readSuite(dir)
		if len(s.tests) > 0 {
			suites = append(suites, s)
		}
		return err
	})
	return suites, err
}

func readSuite(dir string) (suite, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
	if err != nil {
		return suite{}, err
	}
	s := suite{dir: dir}
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return suite{}, err
		}
		tests, err := testsOf(path, file)
		if err != nil {
			return suite{}, fmt.Errorf("%s: %w", path, err)
		}
		s.tests = append(s.tests, tests...)
		for _, spec := range file.Imports {
			s.imports = append(s.imports, strings.Trim(spec.Path.Value, `"`))
		}
	}
	return s, nil
}

func testsOf(path string, file *ast.File) ([]test, error) {
	isPlain, err := isBuilt(path)
	if err != nil {
		return nil, err
	}
	allowsRace, err := isBuilt(path, "race")
	if err != nil {
		return nil, err
	}
	var tests []test
	for _, decl := range file.Decls {
		fn, ok := decl.(*ast.FuncDecl)
		if !ok || !isTest(fn) {
			continue
		}
		t, err := parseTest(fn)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", fn.Name, err)
		}
		t.needsRoot = !isPlain
		t.allowsRace = allowsRace
		tests = append(tests, t)
	}
	return tests, nil
}

func isTest(fn *ast.FuncDecl) bool {
	return fn.Recv == nil && fn.Name.Name != "TestMain" && testName.MatchString(fn.Name.Name)
}

// isBuilt reports whether Go builds a file with the given tags.
func isBuilt(path string, tags ...string) (bool, error) {
	context := build.Default
	context.BuildTags = tags
	return context.MatchFile(filepath.Split(path))
}

// parseTest reads the name and the directives of a test.
func parseTest(fn *ast.FuncDecl) (test, error) {
	t := test{name: fn.Name.Name, tier: defaultTier}
	if fn.Doc == nil {
		return t, nil
	}
	for _, comment := range fn.Doc.List {
		switch comment.Text {
		case fullDirective:
			t.tier = fullTier
		case longDirective:
			t.tier = longTier
		case raceDirective:
			t.isRaceSample = true
		case splitDirective:
			t.isSplit = true
		default:
			if strings.HasPrefix(comment.Text, directivePrefix) {
				return test{}, fmt.Errorf("unknown directive %s", comment.Text)
			}
		}
	}
	return t, nil
}
