package hint

import (
	"slices"

	"btrmesh/internal/phrase"
)

// List is several hints, the least destructive first.
type List []Hint

// Texts applies [Text] to each text.
func Texts(texts ...string) (list List) {
	for _, text := range texts {
		list = append(list, Text(text))
	}
	return list
}

// Sentences returns advice without commands.
func Sentences(texts []phrase.Text) (list List) {
	for _, text := range texts {
		list = append(list, Hint{Lead: text})
	}
	return list
}

// Strings renders the hints for a terminal.
func (l List) Strings() (lines []string) {
	for _, h := range l {
		lines = append(lines, h.String())
	}
	return lines
}

// Has reports whether l has a hint that equals h.
func (l List) Has(h Hint) bool { return slices.ContainsFunc(l, h.Equal) }

// Without returns the hints that do not match pattern; see [Hint.Is].
func (l List) Without(pattern Hint) List {
	return slices.DeleteFunc(slices.Clone(l), func(h Hint) bool { return h.Is(pattern) })
}

// Unique returns l without repetitions.
func (l List) Unique() (unique List) {
	for _, h := range l {
		if !unique.Has(h) {
			unique = append(unique, h)
		}
	}
	return unique
}

// SplitLastResorts separates the last resorts from the other hints, and drops their repetitions.
func (l List) SplitLastResorts() (others, lastResorts List) {
	for _, h := range l {
		if h.IsLastResort {
			lastResorts = append(lastResorts, h)
		} else {
			others = append(others, h)
		}
	}
	return others, lastResorts.Unique()
}

// Append returns a copy of l with more hints. The last resorts come last.
func (l List) Append(more ...Hint) List {
	others, lastResorts := slices.Concat(l, more).SplitLastResorts()
	return append(others, lastResorts...)
}

// First returns the first hint that is not zero, or else the zero hint.
func First(hints ...Hint) Hint {
	for _, h := range hints {
		if !h.IsZero() {
			return h
		}
	}
	return Hint{}
}

// Given returns the hints that are not zero.
func Given(hints ...Hint) List { return slices.DeleteFunc(slices.Clone(hints), Hint.IsZero) }
