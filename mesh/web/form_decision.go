package web

import (
	"maps"
	"net/http"
	"slices"

	"btrmesh/mesh/web/remedy"
)

// narrow reduces the form to the decision that a link asks for, if it names any of the fields. The other fields keep
// their settings, and appear only if they get input or an error.
func (f *formState) narrow(r *http.Request) {
	asked := r.URL.Query()[remedy.AskParam]
	if !slices.ContainsFunc(f.Fields, func(one *field) bool { return slices.Contains(asked, one.Name) }) {
		return
	}
	for _, one := range f.Fields {
		isAsked := slices.Contains(asked, one.Name)
		one.isUnasked = !isAsked && !slices.Contains(asked, one.partOf)
		if isAsked {
			one.Advanced = false
		}
		if isAsked && one.decision != "" {
			f.Title = one.decision
			f.Button = one.decision
		}
	}
	query := maps.Clone(r.URL.Query())
	query.Del(remedy.AskParam)
	f.WholeForm = withQuery(r.URL.EscapedPath(), query)
}

// isShown reports whether the page has the field.
func (f *field) isShown() bool { return !f.isUnasked || f.edited || f.Error != nil }
