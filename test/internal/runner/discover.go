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
	"slices"
	"strings"
)

// A tier is a set of tests. Every test is in exactly one.
type tier string

const (
	defaultTier tier = "default"
	fullTier    tier = "full"
	longTier    tier = "long"
)

// tierDirective, followed by "full" or "long" in a test's comment, takes the test out of the default tier.
const tierDirective = "//test:"

// raceDirective in the comment of a scenario repeats it under the race detector in the full tier, instead of the long one.
const raceDirective = "//test:race"

// test is a top-level test, fuzz target or example.
type test struct {
	name         string
	tier         tier
	needsRoot    bool // its file has the build tag root
	allowsRace   bool // its file is built with the race detector and without the tag root
	isRaceSample bool // it has the raceDirective
}

// suite is the tests of one package.
type suite struct {
	dir     string   // relative to the top of the source tree
	imports []string // of its test files
	tests   []test
}

var testName = regexp.MustCompile(`^(Test|Fuzz|Example)([^a-z]|$)`)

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
		level, err := tierOf(fn.Doc)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", fn.Name, err)
		}
		isRaceSample := fn.Doc != nil && slices.ContainsFunc(fn.Doc.List, func(c *ast.Comment) bool { return c.Text == raceDirective })
		tests = append(tests, test{name: fn.Name.Name, tier: level, needsRoot: !isPlain, allowsRace: allowsRace, isRaceSample: isRaceSample})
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

func tierOf(doc *ast.CommentGroup) (tier, error) {
	if doc == nil {
		return defaultTier, nil
	}
	for _, comment := range doc.List {
		name, found := strings.CutPrefix(comment.Text, tierDirective)
		if !found || comment.Text == raceDirective {
			continue
		}
		if !slices.Contains([]tier{fullTier, longTier}, tier(name)) {
			return "", fmt.Errorf("unknown directive %s", comment.Text)
		}
		return tier(name), nil
	}
	return defaultTier, nil
}
