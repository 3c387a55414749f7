package api

import (
	"cmp"
	"context"
	"slices"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/placement"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
	"btrmesh/state/task"
)

// sortedNames returns the names of appliances. The result is never nil.
func (a *API) sortedNames(ids []certs.ID) []string {
	names := []string{}
	for _, id := range ids {
		names = append(names, a.Peers.NameOf(id))
	}
	slices.Sort(names)
	return names
}

func (a *API) showPolicy(p policy.Status) control.Policy {
	shown := control.Policy{
		Name: p.Name, Enabled: !p.Disabled, Shares: p.Shares, Exclude: p.Exclude, Copies: p.Copies,
		Holders:             slices.Compact(a.sortedNames(p.Holders)), // one appliance may have several targets
		ReplaceAfterSeconds: int64(p.ReplaceAfter / time.Second), TaskSettings: p.Settings,
		Selected: a.showGoals(p.Goals), Unmatched: p.Unmatched, Exceptions: a.svc.View.Exceptions(p.Deviations),
	}
	for _, to := range p.Targets {
		shown.To = append(shown.To, a.svc.View.Target(to))
	}
	for _, s := range p.Skipped {
		skipped := control.SkippedShare{Share: s.Share.Name, Pool: s.Share.PoolName, Reason: apiview.SkipReason(s.Reason)}
		shown.Skipped = append(shown.Skipped, skipped)
	}
	return shown
}

// showPolicyChange renders a change whose request had the settings in set. dryRun is nil for a real one.
func (a *API) showPolicyChange(ctx context.Context, c policy.Change, set task.Patch, dryRun *control.Plan) control.PolicyChange {
	leftOut := a.previewIgnoredBy(ctx, &c, set)
	shown := control.PolicyChange{
		Policy: a.showPolicy(c.Status), Unchanged: c.Unchanged, Placed: a.showPlaced(c.Placed),
		Archived: c.Archived, Plan: dryRun, Caveats: append(unmetWarnings(c), leftOut.caveats...),
		Ignored: leftOut.files, History: a.svc.View.History(c.Loss),
	}
	a.addLoads(&shown, c)
	if dryRun != nil {
		dryRun.Facts = a.style().PolicyChange(shown)
	}
	return shown
}

// showGoals renders shares, those with the fewest copies first.
func (a *API) showGoals(goals []placement.Goal) []control.PolicyShare {
	assessed := map[btrfs.UUID]health.Protection{}
	for _, p := range health.Assess(a.svc.Inventory.Current(), a.Now()) {
		if p.Share.Appliance == a.Me {
			assessed[p.Share.Subvolume] = p
		}
	}
	shares := []control.PolicyShare{}
	for _, g := range goals {
		share := control.PolicyShare{Share: g.Share.Name, Pool: g.Share.PoolName, Targets: []string{}}
		share.Shortage, share.Hint = a.svc.View.Shortage(g)
		var names []string
		for _, t := range g.Tasks {
			names = append(names, t.Name)
			share.Targets = append(share.Targets, a.svc.View.Target(state.PolicyTarget{Appliance: t.Target, Pool: t.TargetPool}))
		}
		current, away := assessed[g.Share.UUID].CountOfTasks(names)
		share.Copies = int64(current)
		share.Away = int64(away)
		shares = append(shares, share)
	}
	sharetree.MarkParts(shares, func(row *control.PolicyShare) (string, string, *string) { return row.Pool, row.Share, &row.PartOf })
	slices.SortStableFunc(shares, func(a, b control.PolicyShare) int { return cmp.Compare(a.Copies, b.Copies) })
	return shares
}

func (a *API) showPlaced(placed []policy.Placed) []control.Placement {
	var list []control.Placement
	outline := sharetree.Arrange(placed, func(p policy.Placed) (string, string) {
		return p.Share.PoolName + " " + a.svc.View.Target(p.Target), p.Share.Name
	})
	for i, p := range placed {
		list = append(list, control.Placement{
			Share: p.Share.Name, Target: a.svc.View.Target(p.Target), EstimateBytes: p.Share.Size, Reason: apiview.PlacementReason(p.Reason),
			PartOf: outline.Of(i).PartOf(),
		})
	}
	return list
}

// untrustedNotes names the appliances for whose trust recovered tasks wait, and those that could take missing
// copies. The warning about the lost holder would otherwise hide that remedy.
func (a *API) untrustedNotes() ([]control.Condition, error) {
	standings, err := a.svc.Policies.Standings()
	if err != nil {
		return nil, err
	}
	couldHold := a.svc.Policies.Untrusted()
	var notes []control.Condition
	for _, m := range a.Peers.Others() {
		problem, fix := a.svc.View.Shortage(placement.Goal{Shortage: placement.Shortage{Cause: placement.Untrusted, Holder: m.ID}})
		name := a.Peers.NameOf(m.ID)
		switch standing := standings[m.ID]; {
		case len(standing.Waiting) > 0 && standing.Trust == state.TrustUndecided:
			notes = append(notes, apiview.Condition(warncode.PolicyUntrusted, phrase.Of(name), hint.List{fix},
				"%s cannot resume after the recovery: %s.", btrfs.Some(standing.Waiting), problem))
		case slices.Contains(couldHold, m.ID):
			notes = append(notes, apiview.ConditionAt(control.Note, warncode.PolicyUntrusted, phrase.Of(name), hint.List{fix},
				"a copy cannot be placed: %s.", problem))
		}
	}
	return notes, nil
}

// transientNotes returns one note per pool for the container subvolumes that policies leave out, of which there may be
// hundreds. shares are those that exist now.
func (a *API) transientNotes(shares []control.Share) (notes []control.Condition) {
	hasNote := map[string]bool{}
	for _, b := range a.svc.Policies.ByProducts() {
		name, pool := b.Share.Name, b.Share.PoolName
		if b.Reason != placement.Transient || hasNote[pool] || !hasShare(shares, pool, name) {
			continue
		}
		hasNote[pool] = true
		notes = append(notes, apiview.Condition(warncode.ShareTransient, phrase.Of(pool), hint.List{a.svc.View.KeepHint(b)},
			"container subvolumes such as %s are not replicated. Use the container tool to delete those that you do not need.", name))
	}
	return notes
}
