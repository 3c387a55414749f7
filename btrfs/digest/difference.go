package digest

import (
	"path"
	"slices"
	"strconv"
	"strings"
)

// Difference describes one mismatch between two copies of a snapshot.
type Difference struct {
	Path string // relative to the snapshot root, which is "."
	What What
}

// What is the kind of a Difference: one of the constants below, or the name of an aspect such as
// "content" or "permissions".
type What string

// Differences that affect a whole entry. Here is the target and There is the source. Damaged means
// that the entry is unreadable because of a disk or file system fault.
const (
	MissingHere  What = "missing here"
	MissingThere What = "missing there"
	DamagedHere  What = "cannot be read here"
	DamagedThere What = "cannot be read there"
)

// Content means that both sides can read an entry, but its data differs.
const Content What = "content"

// String formats d for display, as in "photos/a.jpg: content". It quotes a path that contains
// unprintable characters.
func (d Difference) String() string {
	path := d.Path
	if quoted := strconv.Quote(path); len(quoted) != len(path)+2 {
		path = quoted
	}
	return path + ": " + d.What.describe()
}

// describe returns the display text for w. It names the source or target explicitly, because the
// reader may be on either. The constants' values are part of the API and cannot change.
func (w What) describe() string {
	switch w {
	case MissingHere:
		return "missing on the target"
	case MissingThere:
		return "missing on the source"
	case DamagedHere:
		return "cannot be read on the target"
	case DamagedThere:
		return "cannot be read on the source"
	default:
		return string(w)
	}
}

// aspectNames maps each index of Entry.Aspects to its name.
var aspectNames = [aspects]What{
	kind: "type", mode: "permissions", owner: "owner", changed: "modification time", attributes: "attributes",
	links: "hard links", content: Content,
}

// Compare returns the differences between two listings of the directory at the given path, sorted
// by path. The listing here is the target's and there is the source's.
func Compare(at string, here, there []Entry) []Difference {
	theirs := make(map[string]Entry, len(there))
	for _, e := range there {
		theirs[e.Name] = e
	}
	var all []Difference
	for _, e := range here {
		other, found := theirs[e.Name]
		delete(theirs, e.Name)
		if !found {
			all = append(all, Difference{path.Join(at, e.Name), MissingThere})
			continue
		}
		for _, what := range differ(e, other) {
			all = append(all, Difference{path.Join(at, e.Name), what})
		}
		if e.Name == "." && (e.Damaged || other.Damaged) {
			return all // the entries of an unreadable directory are unknown
		}
	}
	for name := range theirs {
		all = append(all, Difference{path.Join(at, name), MissingHere})
	}
	slices.SortStableFunc(all, func(a, b Difference) int { return strings.Compare(a.Path, b.Path) })
	return all
}

// differ returns the aspects in which two entries differ. It stops at a type mismatch, which makes
// the other aspects meaningless, and at a hard link mismatch, because the two sides may then have
// hashed the content under different names.
func differ(here, there Entry) []What {
	var all []What
	if here.Damaged {
		all = append(all, DamagedHere)
	}
	if there.Damaged {
		all = append(all, DamagedThere)
	}
	if len(all) > 0 {
		return all
	}
	for i, what := range aspectNames {
		if here.Aspects[i] == there.Aspects[i] {
			continue
		}
		all = append(all, what)
		if i == kind || i == links {
			break
		}
	}
	return all
}

// Common trims two pages from [Tree.Entries] to the range of names that both cover. The pages must
// have been requested with the same start and maxEntries. next is the start of the following page,
// or "" after the last one.
func Common(here, there []Entry, maxEntries int) (ours, theirs []Entry, next string) {
	last := ""
	for _, all := range [][]Entry{here, there} {
		if len(all) < maxEntries {
			continue
		}
		if name := all[len(all)-1].Name; last == "" || name < last {
			last = name
		}
	}
	if last == "" {
		return here, there, ""
	}
	next = After(last)
	return before(here, next), before(there, next), next
}

// before returns the entries that sort before name. The input must be sorted.
func before(all []Entry, name string) []Entry {
	n, _ := slices.BinarySearchFunc(all, name, func(e Entry, name string) int { return strings.Compare(e.Name, name) })
	return all[:n]
}
