package form

import (
	"maps"
	"net/url"
	"strings"
)

// A fieldGroup lets several inputs stand for the text of one field. Their names are that of the field, a dot and a
// suffix. A request may still give the text itself.
type fieldGroup interface {
	// Join returns the text for the inputs, which are keyed by their suffix.
	Join(inputs url.Values) string
	// isSame reports whether two texts give the same inputs.
	isSame(a, b string) bool
	// forget drops the inputs that Join was given.
	forget()
}

// JoinGroups replaces the inputs of each group in values with the text of its field.
func JoinGroups(values url.Values, fields []*Field) {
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
			values.Set(f.Name, f.Group.Join(inputs))
		}
	}
}
