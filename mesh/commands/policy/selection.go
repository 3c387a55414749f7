package policy

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/spelling"
	"btrmesh/mesh/facts/placement"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
)

// This file ties the lists of a policy to the shares and pools that the owner meant; see state.PolicyScope.

// look observes the shares once for all steps of a request. The policies in r then have today's names.
func (svc *Service) look(ctx context.Context, r *records) {
	if r.observed == nil {
		r.observed = svc.observe(ctx, *r)
	}
}

// shareOf returns the share of a task under the name that it has now, which the task learns only in its next run. o may be nil.
func (o *observation) shareOf(t state.Task) placement.Share {
	share := placement.Share{Name: t.Share, PoolName: t.PoolName}
	if o == nil {
		return share
	}
	if local, exists := o.shares[t.ShareUUID]; exists {
		share = placement.Share{Name: local.Name, PoolName: local.pool.Name}
	}
	return share
}

// scoped returns p, which a request has made of old, with its new entries bound. old is zero for a new policy. It needs look.
func (svc *Service) scoped(ctx context.Context, r records, old, p state.Policy, req Request) (state.Policy, error) {
	o := r.observed
	for _, entry := range p.Exclude {
		if !req.excludesDeleted && !slices.Contains(old.Exclude, entry) && !svc.canExclude(ctx, r, entry) {
			return state.Policy{}, errNoShare(entry)
		}
	}
	if old.Name == "" || (len(p.Shares) == 0 && len(old.Shares) > 0) {
		p = placement.Cover(p, r.protectedPools()...)
	}
	for _, entry := range p.Shares {
		isNew := !slices.Contains(old.Shares, entry) || spelling.Contains(cleanPatterns(req.Add.Shares), entry)
		for _, s := range r.sharesNamedBy(p, entry, isNew) {
			if placement.ExposesKeys(p, s) && placement.Selects(p, s) {
				return state.Policy{}, shares.RefuseKeys(s.PoolName + ":" + s.Name)
			}
			p = placement.Bind(p, entry, s)
		}
	}
	return placement.Follow(p, o.World, o.tasks), nil
}

// sharesNamedBy returns the shares to which a request binds an entry. A bare name means a share in a protected pool, if any has it.
func (r records) sharesNamedBy(p state.Policy, entry string, isNew bool) []placement.Share {
	called := seq.Filter(r.observed.Shares, func(s placement.Share) bool { return s.IsCalled(entry) })
	if !isNew {
		return seq.Filter(called, func(s placement.Share) bool {
			return slices.ContainsFunc(r.named, func(named placement.Share) bool { return named.UUID == s.UUID })
		})
	}
	if covered := seq.Filter(called, func(s placement.Share) bool { return placement.Covers(p, s) }); len(covered) > 0 {
		return covered
	}
	return called
}

// protectedPools returns the pools of the policies for all shares. Before there is any, it returns all pools.
func (r records) protectedPools() (pools []state.ProtectedPool) {
	if !slices.ContainsFunc(r.observed.policies, selectsAll) {
		return r.observed.AllPools()
	}
	for _, p := range seq.Filter(r.observed.policies, selectsAll) {
		pools = append(pools, p.Scope.Pools...)
	}
	return pools
}

func selectsAll(p state.Policy) bool { return len(p.Shares) == 0 }

// canExclude reports whether an entry is a glob, or names subvolumes and no other files.
func (svc *Service) canExclude(ctx context.Context, r records, entry string) bool {
	name, isExact := placement.NameIn(entry)
	isListed := slices.ContainsFunc(r.observed.policies, func(p state.Policy) bool { return slices.Contains(p.Exclude, entry) })
	if !isExact || isListed || !mayBeFolder(entry, r.observed.Shares) {
		return true
	}
	for _, t := range withoutArchived(r.tasks) { // its pool may be unplugged
		if r.observed.shareOf(t).IsCalled(entry) {
			return true
		}
	}
	for _, pool := range svc.Pools.All(ctx) { // no policy selects a read-only one, but status names it
		if _, err := pool.Share(ctx, strings.TrimPrefix(name, pool.Name+":")); err == nil {
			return true
		}
	}
	return false
}

// mayBeFolder reports whether an entry matches no share, or only those beneath a folder of another share.
func mayBeFolder(entry string, all []placement.Share) bool {
	matches := func(pool, name string) bool { return model.MatchesShare([]string{entry}, pool, name) }
	outline := placement.Outline(all)
	return !slices.ContainsFunc(all, func(s placement.Share) bool {
		node := outline.At(s.PoolName, s.Name)
		isBeneathMatch := node.Parent() != nil && matches(s.PoolName, node.Dir())
		return matches(s.PoolName, s.Name) && !isBeneathMatch
	})
}

func errNoShare(entry string) error {
	return problem.Usage("%.200q is no share or subvolume, so it cannot be excluded. Nothing was changed.", entry).
		Fact("a folder is copied with its share, unless share convert makes it a subvolume").
		Fact("for shares that do not exist yet, give a pattern such as 'scratch*'").
		Hint(hint.ShareList)
}

// poolsToCover returns the pools that a request adds to the policies for all shares. Only a request without a setting
// adds any: a pool that it names as POOL:*, or every pool if it names nothing.
func (w wish) poolsToCover(present []state.ProtectedPool) []state.ProtectedPool {
	if w.hasSetting() || w.Exclude != nil {
		return nil
	}
	namesNothing := w.isForAll() && len(w.Targets) == 0 && w.Copies == 0
	return seq.Filter(present, func(pool state.ProtectedPool) bool {
		return namesNothing || spelling.Contains(cleanPatterns(w.Shares), placement.WholePool(pool.Name))
	})
}

// coverPools widens the policies in r that a request to protect pools concerns. It reports whether that changes any. The
// next reconciliation of r stores them.
func (w wish) coverPools(r records) (isWider bool) {
	pools := w.poolsToCover(r.observed.AllPools())
	for i, p := range r.policies {
		isMeant := (w.Name == "" || w.Name == p.Name) && (len(w.Targets) == 0 || w.keepsTargets(p))
		if selectsAll(p) && !p.Disabled && isMeant {
			r.policies[i] = placement.Cover(p, pools...)
			isWider = isWider || len(r.policies[i].Scope.Pools) > len(p.Scope.Pools)
		}
	}
	return isWider
}

// sameLists reports whether two policies have the same entries, and those stand for the same shares.
func sameLists(a, b state.Policy) bool {
	return slices.Equal(a.Shares, b.Shares) && slices.Equal(a.Exclude, b.Exclude) && reflect.DeepEqual(a.Scope, b.Scope)
}

// storeLists stores the lists of the policies in r that have changed since r was read.
func (svc *Service) storeLists(r records) error {
	for _, p := range r.policies {
		if slices.ContainsFunc(r.asRead, func(old state.Policy) bool { return old.Name == p.Name && sameLists(old, p) }) {
			continue
		}
		err := svc.Store.Update(func(tx *state.Tx) error {
			stored, exists, err := tx.Policy(p.Name)
			if err != nil || !exists || sameLists(stored, p) {
				return err
			}
			stored.Shares = p.Shares
			stored.Exclude = p.Exclude
			stored.Scope = p.Scope
			return tx.PutPolicy(stored)
		})
		if err != nil {
			return fmt.Errorf("store the lists of policy %s: %w", p.Name, err)
		}
	}
	return nil
}

// FollowRenames gives the stored policies the names that their shares have now, without waiting for a reconciliation.
func (svc *Service) FollowRenames(ctx context.Context) error {
	r, done, err := svc.begin(ctx)
	if err != nil {
		return err
	}
	defer done()
	if !slices.ContainsFunc(r.policies, func(p state.Policy) bool { return len(p.Shares)+len(p.Exclude) > 0 }) {
		return nil
	}
	svc.look(ctx, &r)
	return svc.storeLists(r)
}
