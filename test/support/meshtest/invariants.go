package meshtest

import (
	"regexp"
	"slices"
	"strings"

	"golang.org/x/net/html"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
)

// This file has the rules that hold for every page and every status that a test reads.

// terminalWords matches a flag, an error of Go's libraries, the name of a vault as a pool, or the mark of a term.
var terminalWords = regexp.MustCompile(`.{0,60}(\s--[a-z]+|context (deadline|canceled)|dial (tcp|udp)|:vault/|\x{FDD0}).{0,30}`)

// TerminalWords returns the first passage of a page that is meant for a terminal, or "". It skips the commands that the page offers as such.
func TerminalWords(page *html.Node) string {
	var words []string
	for n := range page.Descendants() {
		if n.Type == html.TextNode && !slices.Contains([]string{"code", "pre", "textarea"}, n.Parent.Data) {
			words = append(words, strings.Fields(n.Data)...)
		}
	}
	return terminalWords.FindString(strings.Join(words, " "))
}

func (b *Browser) wantNoTerminalWords(path, source string) {
	page, err := html.Parse(strings.NewReader(source))
	b.Check(err)
	if words := TerminalWords(page); words != "" {
		b.T.Errorf("%s has words for a terminal: %s", path, words)
	}
}

// wantDeclared checks that the reference lists the code of each condition with its level.
func (m *Member) wantDeclared(conditions []control.Condition) {
	for _, c := range conditions {
		hasLevel := func(d warncode.Declaration) bool {
			isEscalated := c.Level == control.Critical && slices.Contains(d.Levels, control.Degraded)
			return d.Code == c.Code && (slices.Contains(d.Levels, c.Level) || isEscalated)
		}
		isRefusal := func(d problem.Declaration) bool { return warncode.RefusedTask(d.Code) == c.Code }
		if !slices.ContainsFunc(warncode.Declarations(), hasLevel) && !slices.ContainsFunc(problem.Declarations(), isRefusal) {
			m.T.Errorf("the code %s is not declared with the level %s", c.Code, c.Level)
		}
	}
}
