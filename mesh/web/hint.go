package web

import (
	"cmp"
	"slices"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/mesh/web/remedy"
)

// shownRemedy is a hint on a page: a link if the web UI can do it, and otherwise a command.
type shownRemedy struct {
	remedy.Remedy
	URL string // empty without a link
}

// IsOutOfReach reports whether the link would lead to a web UI that this appliance knows no address of.
func (r shownRemedy) IsOutOfReach() bool { return r.Label != "" && r.URL == "" }

// webRoots returns the URL of the web UI of an appliance, ending in a slash, or "" if it is not known. The
// empty name stands for this appliance.
type webRoots func(appliance string) string

func (s *Server) webRoot(appliance string) string {
	if appliance == "" || appliance == s.API.Name() {
		return s.Settings.BasePath + "/"
	}
	return cmp.Or(s.ownedRoot(appliance), s.API.WebURL(appliance))
}

// remedies translates hints. It omits those that only name a flag or lead to the local overview.
func (roots webRoots) remedies(hints hint.List) (list []shownRemedy) {
	for _, h := range hints {
		r := shownRemedy{Remedy: remedy.Of(h)}
		if _, isRepetition := h.Repetition(); isRepetition || r.Label == remedy.Overview && r.On == "" {
			continue
		}
		if r.Label != "" {
			if root := roots(r.On); root != "" {
				r.URL = root + strings.TrimPrefix(r.Path, "/")
			}
		}
		if r.URL == "" || !slices.ContainsFunc(list, func(other shownRemedy) bool { return other.URL == r.URL }) {
			list = append(list, r)
		}
	}
	return withSubjects(list)
}

// withSubjects keeps the subjects only of the links that would otherwise look the same.
func withSubjects(list []shownRemedy) []shownRemedy {
	type look struct{ label, on string }
	count := map[look]int{}
	for _, r := range list {
		count[look{r.Label, r.On}]++
	}
	for i, r := range list {
		if count[look{r.Label, r.On}] == 1 {
			list[i].Subject = ""
		}
	}
	return list
}
