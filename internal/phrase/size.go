package phrase

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"btrmesh/internal/quantity"
)

// Size names a number of bytes: in powers of 1024 on a terminal, and in powers of 1000 on a page.
func Size(bytes uint64) Text {
	return Term{Kind: KindSize, Value: strconv.FormatUint(bytes, 10)}.text()
}

// Used is like Size for a part of a whole, as in "1.98 of 2.0 TiB".
func Used(part, whole uint64) Text {
	return Term{Kind: KindSize, Value: strconv.FormatUint(part, 10) + "/" + strconv.FormatUint(whole, 10)}.text()
}

func (t Term) inBinaryUnits() string {
	if part, whole, isPart := strings.Cut(t.Value, "/"); isPart {
		return quantity.IEC.Used(parseBytes(part), parseBytes(whole))
	}
	return quantity.IEC.Size(parseBytes(t.Value))
}

// InDecimalUnits names a term of KindSize for a page.
func (t Term) InDecimalUnits() string {
	if part, whole, isPart := strings.Cut(t.Value, "/"); isPart {
		return quantity.Rounded(parseBytes(part)) + " of " + quantity.Rounded(parseBytes(whole))
	}
	return quantity.Rounded(parseBytes(t.Value))
}

// parseBytes returns 0 for text that is no number, and the largest int64 for one that is too large.
func parseBytes(text string) int64 {
	n, _ := strconv.ParseUint(text, 10, 63)
	return int64(n)
}

// Sizes lists the exact values of the sizes in texts. It accompanies texts that are stored or sent without their terms.
func Sizes(texts ...Text) string {
	var values []string
	Join(texts, " ").Render(func(term Term) string {
		if term.Kind == KindSize {
			values = append(values, term.Value)
		}
		return ""
	})
	slices.Sort(values)
	return strings.Join(slices.Compact(values), " ")
}

// WithSizes is like Of, and marks the sizes again that a result of Sizes lists.
func WithSizes(words, sizes string) Text {
	var terms []Term
	for value := range strings.FieldsSeq(sizes) {
		terms = append(terms, Term{Kind: KindSize, Value: value})
	}
	// Of two sizes that read alike, the larger one wins, so that a quota is not mistaken for its usage.
	slices.SortStableFunc(terms, func(a, b Term) int { return cmp.Compare(parseBytes(b.Value), parseBytes(a.Value)) })
	var pairs []string
	for _, term := range terms {
		pairs = append(pairs, term.String(), string(term.text()))
	}
	return Text(strings.NewReplacer(pairs...).Replace(string(Of(words))))
}
