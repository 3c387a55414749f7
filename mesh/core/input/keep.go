package input

import "btrmesh/mesh/core/plan"

// Keep parses a retention policy as plan.ParseTypedKeep does, and returns its stored form.
func Keep(field, text string) (string, error) {
	keep, err := plan.ParseTypedKeep(text)
	if err != nil {
		return "", Invalid(field, text, "give a number of at least 1, or any of last=24,hourly=24,daily=7,weekly=4,monthly=12,yearly=3").
			Fact("a duration such as 30d, 6mo or 1y keeps a thinned history of that length")
	}
	return keep.String(), nil
}

// KeepText returns the text that Keep reads as exactly a stored policy. It leaves rules that it cannot read as they are.
func KeepText(stored string) string {
	keep, err := plan.ParseKeep(stored)
	if err != nil || keep.Last > 0 {
		return stored
	}
	return keep.TypedText()
}
