package web

import (
	"maps"
	"net/url"
	"strings"
)

// A fieldGroup lets several inputs stand for the text of one field. Their names are that of the field, a dot and a
// suffix. A request may still give the text itself.
type fieldGroup interface {
	// join returns the text for the inputs, which are keyed by their suffix.
	join(inputs url.Values) string
}

// joinGroups replaces the inputs of each group in values with the text of its field.
func joinGroups(values url.Values, fields []*field) {
	for _, f := range fields {
		if f.Group == nil {
			continue
		}
		inputs := url.Values{}
		maps.DeleteFunc(values, func(name string, given []string) bool {
			suffix, isInput := strings.CutPrefix(name, f.Name+".")
			if isInput {
				inputs[suffix] = given
			}
			return isInput
		})
		if len(inputs) > 0 && !values.Has(f.Name) {
			values.Set(f.Name, f.Group.join(inputs))
		}
	}
}
