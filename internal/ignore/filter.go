// Package ignore decides which files a copy in a vault leaves out. Patterns mean what they do in restic, with the share
// in the place of the root directory: the last one that matches decides, and an ignored directory is not entered.
package ignore

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path"
	"strings"
	"unicode"
)

// The file that marks a directory as a cache, and its first bytes. See https://bford.info/cachedir/.
const (
	CacheTag       = "CACHEDIR.TAG"
	CacheSignature = "Signature: 8a477f597d28d172789f06886806bc55"
)

// Filter describes the files of one subvolume that are left out. The zero value leaves out none. It is stored as JSON.
type Filter struct {
	Patterns Patterns `json:"patterns,omitempty"`
	Caches   bool     `json:"caches,omitempty"` // the entries beside a CacheTag
	Part     string   `json:"part,omitempty"`   // the path of the subvolume in its share; empty for the share itself
	// Bytewise marks the filter of a snapshot whose patterns matched only one Unicode form of a name.
	Bytewise bool `json:"-"`
}

// IsZero reports whether f leaves out nothing.
func (f Filter) IsZero() bool { return f.Patterns == "" && !f.Caches }

// composes reports whether f compares names and patterns in their composed form. That matters only for a pattern with an
// accent, or with a wildcard that counts characters.
func (f Filter) composes() bool {
	return !f.Bytewise && strings.ContainsFunc(string(f.Patterns), func(r rune) bool { return r > unicode.MaxASCII || r == '?' || r == '[' })
}

// HonoursTagIn reports whether a CacheTag counts in a directory of the subvolume. Any client can write one, so it never
// leaves out a whole share.
func (f Filter) HonoursTagIn(dir string) bool { return f.Caches && (dir != "." || f.Part != "") }

// Within returns f for a share with the given absolute paths. A pattern may start with one of them.
func (f Filter) Within(sharePaths ...string) Filter {
	list := f.Patterns.List()
	for i, pattern := range list {
		for _, dir := range sharePaths {
			if inside, isInside := RuleOf(pattern).Cut(dir); isInside {
				list[i] = inside.String()
			}
		}
	}
	f.Patterns = Patterns(strings.Join(list, "\n"))
	return f
}

// WidenExceptions returns f with the exceptions for each missing share in a directory applied to every share. The share may
// only have been renamed, and a copy with too many files is better than one without those that the owner asked for.
func (f Filter) WidenExceptions(dir string, isMissing func(share string) bool) Filter {
	list := f.Patterns.List()
	for i, pattern := range list {
		inDir, isInside := strings.CutPrefix(pattern, "!"+Literal(dir)+"/")
		share, rest, _ := strings.Cut(inDir, "/")
		if isInside && path.IsAbs(dir) && rest != "" && isMissing(share) {
			list[i] = "!/" + rest
		}
	}
	f.Patterns = Patterns(strings.Join(list, "\n"))
	return f
}

// Whereabouts describes the present surroundings of a share.
type Whereabouts struct {
	Name      string                // the last element of its path
	HasFolder func(dir string) bool // dir starts at the top of the share
	Exists    func(dir string) bool // dir starts at the root of the machine
}

// mayHaveBeenAt reports whether dir may be a former path of the share, if a pattern continues with the given element.
func (w Whereabouts) mayHaveBeenAt(dir, next string) bool {
	if w.HasFolder(dir) { // the pattern starts at the top of the share
		return false
	}
	return path.Base(dir) == w.Name || (w.HasFolder("/"+next) && !w.Exists(dir))
}

// RelocateExceptions returns f with the exceptions applied to a share that may start with a former path of it. The share or
// its pool may have moved. An exception that can be read in several ways applies in each.
func (f Filter) RelocateExceptions(share Whereabouts) Filter {
	var list []string
	for _, pattern := range f.Patterns.List() {
		readings := share.readingsOf(pattern)
		if len(readings) == 0 {
			readings = []string{pattern}
		}
		list = append(list, readings...)
	}
	f.Patterns = Patterns(strings.Join(list, "\n"))
	return f
}

// readingsOf returns an exception without each beginning that may be a former path of the share.
func (w Whereabouts) readingsOf(pattern string) (readings []string) {
	const minDepth = 2 // a pool and a share
	body, isFullException := strings.CutPrefix(pattern, "!/")
	if !isFullException {
		return nil
	}
	elements := strings.Split(path.Clean(body), "/")
	for depth := minDepth; depth < len(elements); depth++ {
		dir := "/" + path.Join(elements[:depth]...)
		if dir != Literal(dir) { // it has a wildcard
			break
		}
		if w.mayHaveBeenAt(dir, elements[depth]) {
			readings = append(readings, "!/"+path.Join(elements[depth:]...))
		}
	}
	return readings
}

// ID identifies a Filter. That of a whole copy is empty.
type ID string

// ID returns the same value on every appliance.
func (f Filter) ID() ID {
	if f.IsZero() {
		return ""
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%t\x00%s\x00%s", f.Caches, f.Part, f.Patterns))
	return ID(hex.EncodeToString(sum[:12]))
}

// MayOmitFilesOf reports whether a copy with the filter id may lack files that another copy of the same state has.
func (id ID) MayOmitFilesOf(other ID) bool { return id != "" && id != other }

// CachesRule stands for Filter.Caches in lists of patterns that people read.
const CachesRule = "tagged caches"

// String names the first few rules.
func (f Filter) String() string {
	const maxNamed = 8
	rules := f.Patterns.List()
	if len(rules) > maxNamed+1 {
		rules = append(rules[:maxNamed], fmt.Sprintf("%d more patterns", len(rules)-maxNamed))
	}
	if f.Caches {
		rules = append(rules, CachesRule)
	}
	return strings.Join(rules, ", ")
}
