package form

import (
	"net/url"
	"strings"
)

// ShownParam carries the stored values that a form showed, encoded as a query.
const ShownParam = "shown"

// KeepUntouched removes from values the input of each field that the user left as the form showed it, if the stored value
// is another by now. Such a field takes the stored value, so that saving it changes nothing. The groups must have been joined.
//
// The stored value differs if another form has changed it, or if the user has chosen another subject in this one.
func (f *State) KeepUntouched(values url.Values) {
	if !f.Edits {
		return
	}
	shown, _ := url.ParseQuery(values.Get(ShownParam)) // a field that it lacks counts as touched
	stored := url.Values{}
	for _, one := range f.Fields {
		if one.Value != one.Shown() || one.Kind == SecretField {
			continue
		}
		stored.Set(one.Name, one.Value)
		was := shown.Get(one.Name)
		isUntouched := shown.Has(one.Name) && one.isSame(was, unixLines(values.Get(one.Name)))
		if isUntouched && !one.isSame(was, one.Value) {
			values.Del(one.Name)
			if one.Group != nil {
				one.Group.forget()
			}
		}
	}
	f.Stored = stored.Encode()
}

// isSame reports whether two texts of the field stand for the same input.
func (f *Field) isSame(a, b string) bool {
	if f.Group != nil {
		return f.Group.isSame(a, b)
	}
	return a == b
}

func unixLines(text string) string { return strings.ReplaceAll(text, "\r\n", "\n") }
