package browse

import (
	"cmp"
	"slices"

	"btrmesh/internal/seq"
)

// NameClaim is what a place knows about the name of a replica's share.
type NameClaim struct {
	Source, Key string // identify the replica
	Name        string // the present name of the share
	Ended       bool   // no task continues the replica
}

// ShareName selects a replica among those of its source.
type ShareName struct {
	Present string
	Former  string // its key, if that differs and leads to no other share
}

// ShareNames gives each replica the present name of its share. Among namesakes, one that is still copied takes
// precedence, and the others go by their keys. The result corresponds to claims.
func ShareNames(claims []NameClaim) []ShareName {
	ranked := slices.Clone(claims)
	slices.SortStableFunc(ranked, func(a, b NameClaim) int {
		return cmp.Or(seq.TrueFirst(!a.Ended, !b.Ended), seq.TrueFirst(a.Key == a.Name, b.Key == b.Name))
	})
	type ofSource struct{ source, text string }
	byKey := map[ofSource]string{}
	isTaken := map[ofSource]bool{}
	assign := func(c NameClaim, name string) {
		if byKey[ofSource{c.Source, c.Key}] == "" && !isTaken[ofSource{c.Source, name}] {
			byKey[ofSource{c.Source, c.Key}] = name
			isTaken[ofSource{c.Source, name}] = true
		}
	}
	for _, c := range ranked {
		assign(c, c.Name)
	}
	for _, c := range ranked {
		for name := c.Key; byKey[ofSource{c.Source, c.Key}] == ""; name += ".old" {
			assign(c, name)
		}
	}
	names := make([]ShareName, len(claims))
	for i, c := range claims {
		present := byKey[ofSource{c.Source, c.Key}]
		isInTheWay := func(other NameClaim) bool {
			name := byKey[ofSource{other.Source, other.Key}]
			return other.Source == c.Source && hidesKey(name, c.Key, present)
		}
		names[i].Present = present
		if c.Key != present && !slices.ContainsFunc(claims, isInTheWay) {
			names[i].Former = c.Key
		}
	}
	return names
}

// At returns the addresses that consist of a name and a source, present one first.
func (n ShareName) At(source string) []string {
	if n.Former == "" {
		return []string{n.Present + "@" + source}
	}
	return []string{n.Present + "@" + source, n.Former + "@" + source}
}
