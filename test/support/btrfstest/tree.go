package btrfstest

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
)

// diffLines limits the output of Diff to enough lines to show a pattern.
const diffLines = 20

// Tree is the result of Digest: one line of text per path, in walk order. The zero value is empty
// and has no root. A Tree is immutable and safe for concurrent use.
type Tree struct {
	entries []entry
}

type entry struct {
	path string // relative to the root of the tree; "." is the root
	line string // everything Digest compares, the quoted path first
}

// Len returns the number of paths, including the root.
func (t Tree) Len() int { return len(t.entries) }

// Sum returns the hex SHA-256 of all lines. Only equal trees have equal sums.
func (t Tree) Sum() string {
	h := sha256.New()
	for _, e := range t.entries {
		h.Write([]byte(e.line + "\n"))
	}
	return hex.EncodeToString(h.Sum(nil))
}

// String returns one line per path.
func (t Tree) String() string {
	var b strings.Builder
	for _, e := range t.entries {
		b.WriteString(e.line + "\n")
	}
	return b.String()
}

func (t Tree) byPath() map[string]string {
	lines := make(map[string]string, len(t.entries))
	for _, e := range t.entries {
		lines[e.path] = e.line
	}
	return lines
}

// Diff returns the differing lines, grouped by path and prefixed with "-" for a and "+" for b. It
// shows the first 20 and counts the rest. It returns "" if the trees are equal.
func Diff(a, b Tree) string {
	lines := differing(a, b)
	if len(lines) <= diffLines {
		return strings.Join(lines, "")
	}
	more := fmt.Sprintf("(%d more)\n", len(lines)-diffLines)
	return strings.Join(lines[:diffLines], "") + more
}

func differing(a, b Tree) []string {
	inA, inB := a.byPath(), b.byPath()
	var lines []string
	for _, e := range a.entries {
		other, found := inB[e.path]
		if other == e.line {
			continue
		}
		lines = append(lines, "- "+e.line+"\n")
		if found {
			lines = append(lines, "+ "+other+"\n")
		}
	}
	for _, e := range b.entries {
		if _, found := inA[e.path]; !found {
			lines = append(lines, "+ "+e.line+"\n")
		}
	}
	return lines
}
