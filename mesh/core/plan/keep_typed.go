package plan

import (
	"slices"
	"strings"
)

// ParseTypedKeep reads the rules that an owner has typed. Unlike ParseKeep, it adds the default rules for all periods that are
// shorter than those in the text, so that yearly=7 does not delete last week. A count of 0 leaves a period out.
func ParseTypedKeep(text string) (Keep, error) {
	typed, err := parseRules(text)
	if err != nil {
		return Keep{}, err
	}
	keep := typed.expanded()
	standard := DefaultKeep()
	for i, r := range keep.rules() {
		if *r.count > 0 {
			break
		}
		if !slices.Contains(typed.off, i) {
			*r.count = *standard.rules()[i].count
		}
	}
	return keep, nil
}

// TypedText formats k for ParseTypedKeep.
func (k Keep) TypedText() string {
	var off strings.Builder
	for _, r := range k.rules() {
		if *r.count > 0 {
			break
		}
		off.WriteString(r.name + "=0,")
	}
	return off.String() + k.String()
}
