package test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// hole stands for a part of a message that the program fills in.
const hole = "\x00"

var (
	// argument matches a verb of package fmt, or an argument in the error table of package control.
	argument = regexp.MustCompile(`%[-+#.\d\[\]]*[dqsvw]|\{'?\w+'?\}`)
	// variable matches a word in capitals, which the manual writes for a part that varies.
	variable = regexp.MustCompile(`\b[A-Z][A-Z_]+\b`)
	// outerVariable matches a variable at either end of a quotation. Callers often add those.
	outerVariable = regexp.MustCompile(`^[A-Z][A-Z_]+ | [A-Z][A-Z_]+\.?$`)
	textBlock     = regexp.MustCompile("(?s)```text\n(.*?)\n```")
)

// textOf returns the text of a string literal or a concatenation, with a hole for each part that is computed.
func textOf(t *testing.T, expr ast.Expr) string {
	t.Helper()
	if sum, ok := expr.(*ast.BinaryExpr); ok && sum.Op == token.ADD {
		return textOf(t, sum.X) + textOf(t, sum.Y)
	}
	literal, ok := expr.(*ast.BasicLit)
	if !ok || literal.Kind != token.STRING {
		return hole
	}
	text, err := strconv.Unquote(literal.Value)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(argument.ReplaceAllString(text, hole), "%%", "%")
}

// isProductCode reports whether a Go file is neither a test nor a program that checks the product's messages.
func isProductCode(path string) bool {
	isInside := func(dir string) bool { return strings.HasPrefix(path, dir) }
	checkers := []string{"../test/", "../cmd/btrmesh/demo/"}
	return !strings.HasSuffix(path, "_test.go") && !strings.Contains(path, "/testdata/") && !slices.ContainsFunc(checkers, isInside)
}

// productTexts returns the string literals and concatenations of the product's code, one per line.
func productTexts(t *testing.T) string {
	t.Helper()
	var texts strings.Builder
	for path, source := range readTree(t, ".go") {
		if !isProductCode(path) {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			if expr, ok := node.(ast.Expr); ok {
				if text := textOf(t, expr); strings.Contains(text, " ") {
					texts.WriteString(text + "\n")
				}
			}
		}
	}
	return texts.String()
}

// isQuoted reports whether each part of a message between omissions occurs in one of texts. A word in
// capitals matches a hole or itself.
func isQuoted(message, texts string) bool {
	for part := range strings.SplitSeq(message, " ... ") {
		fixed := regexp.QuoteMeta(outerVariable.ReplaceAllString(part, ""))
		if !regexp.MustCompile(variable.ReplaceAllString(fixed, "(?:"+hole+"|$0)")).MatchString(texts) {
			return false
		}
	}
	return true
}

// TestTroubleshooting_QuotesRealMessages looks for each line of the page's text blocks in the source code.
//
//test:full
func TestTroubleshooting_QuotesRealMessages(t *testing.T) {
	page, err := os.ReadFile("../docs/troubleshooting.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks := textBlock.FindAllStringSubmatch(string(page), -1)
	if len(blocks) < 30 {
		t.Fatalf("found only %d blocks of messages", len(blocks))
	}
	texts := productTexts(t)
	for _, block := range blocks {
		for message := range strings.SplitSeq(block[1], "\n") {
			if !isQuoted(message, texts) {
				t.Errorf("docs/troubleshooting.md quotes a message that the code does not have: %s", message)
			}
		}
	}
}

func TestTroubleshooting_NoticesChangedMessages(t *testing.T) {
	const texts = "vault " + hole + " does not answer over TCP at " + hole + ".\nits disk is missing\n"
	for message, want := range map[string]bool{
		"vault NAME does not answer over TCP at HOST.":       true,
		"vault NAME does not answer ... its disk is missing": true,
		"vault NAME does not answer ... its disk is gone":    false,
		"vault NAME did not answer over TCP at HOST.":        false,
		"vault NAME does not answer over UDP at HOST.":       false,
		"vault NAME is missing":                              false,
	} {
		if got := isQuoted(message, texts); got != want {
			t.Errorf("isQuoted(%q) = %t, want %t", message, got, want)
		}
	}
}
