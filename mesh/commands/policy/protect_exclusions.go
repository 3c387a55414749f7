package policy

import (
	"context"
	"fmt"
	"slices"

	"btrmesh/internal/seq"
	"btrmesh/mesh/facts/placement"
	"btrmesh/state"
)

// keepingExclusions returns the request for a policy that is about to select all shares, without the shares that the owner has
// left out so far. It returns any other request as it is. former has the exclusions of the policies that have ended.
func (w wish) keepingExclusions(req Request, former []string) Request {
	hadAll := slices.ContainsFunc(w.policies, func(p state.Policy) bool { return p.Name == req.Name && selectsAll(p) })
	clearsExclusions := w.Exclude != nil && len(w.Exclude) == 0
	if !req.All || hadAll || clearsExclusions {
		return req
	}
	entries := slices.Clone(former)
	for _, p := range w.policies {
		entries = append(entries, p.Exclude...)
	}
	req.Exclude = appendNew(slices.Clone(req.Exclude), seq.Filter(entries, w.isLeftOut))
	return req
}

// formerExclusions returns the exclusions of the policies that have ended with their last place, under today's names. It omits
// those whose shares are gone. It needs look.
func (svc *Service) formerExclusions(ctx context.Context, r records) (entries []string, _ error) {
	ended, err := state.Read(svc.Store, (*state.Tx).FormerExclusions)
	if err != nil {
		return nil, fmt.Errorf("read former exclusions: %w", err)
	}
	for _, p := range ended {
		entries = append(entries, placement.Follow(p, r.observed.World, nil).Exclude...)
	}
	return seq.Filter(entries, func(entry string) bool { return svc.canExclude(ctx, r, entry) }), nil
}

// putPolicy adds or replaces a policy at the owner's request. One that begins to select all shares has taken over
// the former exclusions, or the owner has stated its own.
func putPolicy(tx *state.Tx, p state.Policy) error {
	old, exists, err := tx.Policy(p.Name)
	if err != nil {
		return err
	}
	if selectsAll(p) && (!exists || !selectsAll(old)) {
		if err := tx.DropFormerExclusions(); err != nil {
			return err
		}
	}
	return tx.PutPolicy(p)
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
