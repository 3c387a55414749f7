package form

import (
	"maps"
	"net/http"
	"slices"

	"btrmesh/mesh/web/remedy"
)

// Narrow reduces the form to the decision that a link asks for, if it names any of the fields. The other fields keep
// their settings, and appear only if they get input or an error.
func (f *State) Narrow(r *http.Request) {
	asked := r.URL.Query()[remedy.AskParam]
	if !slices.ContainsFunc(f.Fields, func(one *Field) bool { return slices.Contains(asked, one.Name) }) {
		return
	}
	for _, one := range f.Fields {
		isAsked := slices.Contains(asked, one.Name)
		one.isUnasked = !isAsked && !slices.Contains(asked, one.PartOf)
		if isAsked {
			one.Advanced = false
		}
		if isAsked && one.Decision != "" {
			f.Title = one.Decision
			f.Button = one.Decision
		}
	}
	query := maps.Clone(r.URL.Query())
	query.Del(remedy.AskParam)
	f.WholeForm = samePath(r, query)
}

// isShown reports whether the page has the field.
func (f *Field) isShown() bool { return !f.isUnasked || f.Edited || f.Error != nil }
