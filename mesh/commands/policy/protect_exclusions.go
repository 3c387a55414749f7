package policy

import (
	"slices"

	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
)

// keepingExclusions returns the request for a policy that is about to select all shares, without the shares that the owner has
// left out so far. It returns any other request as it is.
func (w wish) keepingExclusions(req Request) Request {
	hadAll := slices.ContainsFunc(w.policies, func(p state.Policy) bool { return p.Name == req.Name && selectsAll(p) })
	clearsExclusions := w.Exclude != nil && len(w.Exclude) == 0
	if !req.All || hadAll || clearsExclusions {
		return req
	}
	for _, p := range w.policies {
		req.Exclude = appendNew(slices.Clone(req.Exclude), seq.Filter(p.Exclude, w.isLeftOut))
	}
	return req
}

// isLeftOut reports whether an exclusion keeps its shares from every policy, rather than handing one share to another policy.
func (w wish) isLeftOut(entry string) bool {
	if _, isName := placement.NameIn(entry); !isName {
		return true
	}
	return !slices.ContainsFunc(w.tasks, func(t state.Task) bool {
		return makesCopy(t) && t.Policy != "" && w.observed.shareOf(t).IsCalled(entry)
	})
}
