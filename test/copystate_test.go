package test

import (
	"go/ast"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// copyFacts are the fields of control.Copy that scripts know from before it had a state.
var copyFacts = []string{"State", "Late", "Offline", "Away", "Stopped"}

// derivesCopyState is broken by reading the facts behind the state of a copy, by judging an age, and by making up a state.
func derivesCopyState(node ast.Node, info *types.Info) (isBroken, descends bool) {
	isAge := func(e ast.Expr) bool {
		return strings.HasSuffix(types.ExprString(e), ".LagSeconds") || strings.HasSuffix(types.ExprString(e), ".AgeSeconds")
	}
	switch n := node.(type) {
	case *ast.SelectorExpr:
		of := info.TypeOf(n.X)
		isFact := isNamedType(of, "control", "Copy") && slices.Contains(copyFacts, n.Sel.Name)
		return isFact || (isNamedType(of, "control", "Replica") && n.Sel.Name == "State"), true
	case *ast.BinaryExpr:
		isOrder := slices.Contains([]token.Token{token.LSS, token.GTR, token.LEQ, token.GEQ}, n.Op)
		return isOrder && (isAge(n.X) || isAge(n.Y)), true
	}
	return fills("control", "CopyHealth")(node, info)
}

//test:full
func TestLayers_PagesDeriveNoCopyState(t *testing.T) {
	isNoPage := func(pkg string) bool { return !isInFolder(pkg, "mesh/web") }
	rule(derivesCopyState).enforce(t, isNoPage, "derives the state of a copy; render its Health", map[string]bool{
		`_ = control.Copy{}.Late`:               true,
		`_ = control.Replica{}.State`:           true,
		`_ = *shown.LagSeconds > 60`:            true,
		`_ = control.CopyHealth{State: "late"}`: true,
		`_ = shown.Health.State`:                false,
	})
}

// templateDerivation matches a template that tests the facts behind a state, or spells out the word of one.
var templateDerivation = regexp.MustCompile(`\.(Late|Offline|Stopped)\b|\b(lt|gt|le|ge) [^}]*\.(Lag|Age)Seconds|` +
	`\b(eq|ne) \S*\.State "(ok|intact|current|late|refused|failed|damaged|paused|disabled|away|promoted)"|` +
	`mark "\w+" "(Up to date|Late|Refused|Damaged|Paused|Away)"`)

func TestLayers_TemplatesDeriveNoCopyState(t *testing.T) {
	for _, sample := range []string{`{{if .Copy.Late}}`, `{{if gt .LagSeconds 60}}`, `{{if eq .State "ok"}}`, `{{mark "good" "Up to date"}}`} {
		if !templateDerivation.MatchString(sample) {
			t.Errorf("the check misses %s", sample)
		}
	}
	err := filepath.WalkDir("../mesh/web/templates", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		for _, found := range templateDerivation.FindAll(text, -1) {
			t.Errorf("%s derives the state of a copy: %s", path, found)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
