package ignore

import (
	"path"
	"slices"
	"strings"

	"btrmesh/internal/spelling"
)

// Rule is one pattern, for code that relates its path to the directories of a machine.
type Rule struct {
	Glob        string // without the ! of an exception
	IsException bool
}

// RuleOf splits a valid pattern.
func RuleOf(pattern string) Rule {
	glob, isException := strings.CutPrefix(pattern, "!")
	return Rule{Glob: glob, IsException: isException}
}

// String returns the pattern.
func (r Rule) String() string {
	if r.IsException {
		return "!" + r.Glob
	}
	return r.Glob
}

// With returns r with another glob.
func (r Rule) With(glob string) Rule {
	r.Glob = glob
	return r
}

// Cut returns the rule for the top of a directory, if r starts with the absolute path of that and continues below it.
func (r Rule) Cut(dir string) (inside Rule, found bool) {
	rest, isInside := strings.CutPrefix(r.Glob, Literal(dir)+"/")
	if !isInside {
		rest, isInside = strings.CutPrefix(spelling.Compose(r.Glob), spelling.Compose(Literal(dir))+"/")
	}
	return r.With("/" + rest), isInside && path.IsAbs(dir) && rest != ""
}

// From returns a rule for the top of a directory with the absolute path of that in front. It reverses Cut.
func (r Rule) From(dir string) Rule { return r.With(Literal(dir) + r.Glob) }

// Split returns the names with which r begins, and its elements from the first one with a wildcard on.
func (r Rule) Split() (names, globs []string) {
	globs = strings.Split(strings.TrimPrefix(path.Clean(r.Glob), "/"), "/")
	for ; len(globs) > 0; globs = globs[1:] {
		name, isLiteral := unescape(globs[0])
		if !isLiteral {
			break
		}
		names = append(names, name)
	}
	return names, globs
}

// Stem returns the absolute path with which r begins, up to its first wildcard.
func (r Rule) Stem() string {
	names, _ := r.Split()
	return "/" + path.Join(names...)
}

// unescape returns the only name that a glob matches, or false if it has a wildcard.
func unescape(glob string) (name string, isLiteral bool) {
	var literal strings.Builder
	for i := 0; i < len(glob); i++ {
		switch {
		case glob[i] == '*', glob[i] == '?', glob[i] == '[':
			return "", false
		case glob[i] == '\\' && i+1 < len(glob):
			i++
		}
		literal.WriteByte(glob[i])
	}
	return literal.String(), true
}

// Below reads r from the root of the machine, with its wildcards, and returns the rules for the top of a directory that
// match the same files. It returns none if r matches the whole directory.
func (r Rule) Below(dir string) (inside []Rule) {
	if !path.IsAbs(r.Glob) || !path.IsAbs(dir) {
		return nil
	}
	c := Filter{Patterns: Patterns(r.Glob)}.Top().At(strings.TrimPrefix(dir, "/"))
	if c.IsIgnored() {
		return nil
	}
	globs := globsOf(r.Glob)
	for _, i := range c.open {
		isImplied := i > 0 && globs[i-1] == anyDepth && slices.Contains(c.open, i-1)
		if !isImplied {
			inside = append(inside, r.With("/"+path.Join(globs[i:]...)))
		}
	}
	return inside
}
