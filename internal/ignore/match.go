package ignore

import (
	"path"
	"strings"

	"btrmesh/internal/spelling"
)

// anyDepth is the element of a pattern that matches any number of names.
const anyDepth = "**"

// None is the index of no pattern.
const None = -1

// element is one name of a compiled pattern.
type element struct {
	glob        string
	pattern     int // its index
	isLast      bool
	isException bool // the pattern starts with !
	isLiteral   bool // glob matches only itself
}

// Cursor is the state of a Filter at one path. A walk steps from each directory to its entries, and a step tries each
// element of a pattern at most once. A Cursor is immutable. The zero value ignores nothing.
type Cursor struct {
	elements []element
	open     []int    // the elements that the next name may match, ascending
	decisive *element // of the last pattern that has matched
	composes bool     // names are compared in their composed form
}

// Top returns the cursor at the top directory of the subvolume.
func (f Filter) Top() Cursor {
	c := Cursor{composes: f.composes()}
	for i, pattern := range f.Patterns.List() {
		if c.composes {
			pattern = spelling.Compose(pattern)
		}
		body, isException := strings.CutPrefix(pattern, "!")
		first := len(c.elements)
		for _, glob := range globsOf(body) {
			c.elements = append(c.elements, element{glob: glob, pattern: i, isException: isException, isLiteral: glob == Literal(glob)})
		}
		c.elements[len(c.elements)-1].isLast = true
		c.expect(first)
	}
	return c.At(f.Part)
}

// globsOf splits a pattern so that it starts at the share. The result is not empty, and does not end with anyDepth.
func globsOf(pattern string) []string {
	relative, isAnchored := strings.CutPrefix(path.Clean(pattern), "/")
	if !isAnchored {
		relative = anyDepth + "/" + relative
	}
	globs := strings.Split(relative, "/")
	for len(globs) > 0 && globs[len(globs)-1] == anyDepth { // a match includes everything below it anyway
		globs = globs[:len(globs)-1]
	}
	if len(globs) == 0 {
		return []string{"*"}
	}
	return globs
}

// expect opens element i, and those that follow anyDepth. Calls must have ascending values.
func (c *Cursor) expect(i int) {
	if n := len(c.open); n > 0 && c.open[n-1] >= i {
		return
	}
	for ; c.elements[i].glob == anyDepth; i++ {
		c.open = append(c.open, i)
	}
	c.open = append(c.open, i)
}

// Step returns the cursor at an entry of the directory c.
func (c Cursor) Step(name string) Cursor {
	if c.IsIgnored() || len(c.open) == 0 {
		return c
	}
	if c.composes {
		name = spelling.Compose(name)
	}
	next := Cursor{elements: c.elements, decisive: c.decisive, composes: c.composes, open: make([]int, 0, len(c.open))}
	for _, i := range c.open {
		switch e := &c.elements[i]; {
		case e.glob == anyDepth:
			next.expect(i)
		case !e.matches(name):
		case !e.isLast:
			next.expect(i + 1)
		case e.pattern > next.Pattern():
			next.decisive = e
		}
	}
	return next
}

func (e *element) matches(name string) bool {
	if e.isLiteral {
		return e.glob == name
	}
	isMatch, _ := path.Match(e.glob, name) // Parse has validated it
	return isMatch
}

// At returns the cursor at a clean path relative to c, which may be empty.
func (c Cursor) At(relative string) Cursor {
	if relative == "" || relative == "." {
		return c
	}
	for name := range strings.SplitSeq(relative, "/") {
		c = c.Step(name)
	}
	return c
}

// Pattern returns the index of the pattern that decides about the path, or None.
func (c Cursor) Pattern() int {
	if c.decisive == nil {
		return None
	}
	return c.decisive.pattern
}

// IsIgnored reports whether the path is left out, with everything below it.
func (c Cursor) IsIgnored() bool { return c.decisive != nil && !c.decisive.isException }

// StepInCache is Step for a directory that may be a cache. A cache keeps only its tag, even against a pattern, because a
// rollback recognises it by that.
func (c Cursor) StepInCache(name string, isCache bool) Cursor {
	if isCache && name == CacheTag {
		return c
	}
	next := c.Step(name)
	if isCache && !next.IsIgnored() {
		return Cursor{decisive: &element{pattern: None}}
	}
	return next
}

// PatternFor returns the pattern that leaves out a path of the subvolume, or "".
func (f Filter) PatternFor(name string) string {
	if c := f.Top().At(name); c.IsIgnored() {
		return f.Patterns.List()[c.Pattern()]
	}
	return ""
}
