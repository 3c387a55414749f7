package api

import (
	"context"
	"slices"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/text/apiview"
	"btrmesh/mesh/text/say"
)

// Destinations lists the places of this appliance that could take copies, and get none.
func (a *API) Destinations(ctx context.Context) []control.Destination {
	return a.destinationsBeside(a.sharesWith(ctx, nil))
}

func (a *API) destinationsBeside(shares []control.Share) []control.Destination {
	var sources []string
	for _, s := range shares {
		sources = append(sources, s.Pool)
	}
	return a.svc.View.Destinations(sources)
}

// withDestinations puts the commands that use the existing places before the hints of e.
func (a *API) withDestinations(ctx context.Context, e *problem.Error) *problem.Error {
	extended := *e
	extended.Hints = append(say.ProtectHints(a.Destinations(ctx)), e.Hints...)
	return &extended
}

// noPoolNotes returns a note if this appliance has no pool, although it needs one or a mounted btrfs could become one.
func (a *API) noPoolNotes(isNeeded bool) []control.Condition {
	var hints hint.List
	for _, v := range a.Engine.Pools.Last() {
		if v.State != pools.LeftOut {
			return nil
		}
		hints = append(hints, v.Hints...)
	}
	if len(hints) == 0 && !isNeeded {
		return nil
	}
	if len(hints) == 0 {
		hints = hint.List{hint.PoolList.Intro("mount a btrfs file system that has a label, then")}
	}
	return []control.Condition{apiview.Condition(warncode.PoolNone, "", hints,
		"%s has no pool, so it finds no shares.", a.Name())}
}

// blockingPools returns the pools that have a problem, unless another one is usable. They explain why no share is found.
func (a *API) blockingPools() []pools.View {
	all := a.Engine.Pools.Last()
	if slices.ContainsFunc(all, pools.View.IsOpen) {
		return nil
	}
	return seq.Filter(all, func(v pools.View) bool { return v.State != pools.LeftOut && v.Problem != "" })
}

// firstStepNotes asks for a pool, or else for the use of the empty vaults.
func (a *API) firstStepNotes(st control.Status, hasPolicy bool) []control.Condition {
	if notes := a.noPoolNotes(hasPolicy); len(notes) > 0 {
		return notes
	}
	return unusedVaultNotes(st)
}

// withFirstStep gives the error of an appliance without tasks the hints that lead to its first copy.
func (a *API) withFirstStep(ctx context.Context, e *problem.Error) *problem.Error {
	if blocking := a.blockingPools(); len(blocking) > 0 {
		explained := problem.Errorf(e.Code, "%s", e.Msg).Fact("%s", blocking[0].Problem)
		explained.Hints = blocking[0].Hints
		return explained
	}
	notes := a.noPoolNotes(true)
	if len(notes) == 0 {
		return a.withDestinations(ctx, e)
	}
	explained := problem.Errorf(e.Code, "%s", notes[0].Text)
	explained.Hints = notes[0].Hints
	return explained
}

// unusedVaultNotes names the vaults that nothing is copied to. One that has shares may await a recovery, or be an archive.
func unusedVaultNotes(st control.Status) (notes []control.Condition) {
	for _, d := range st.Destinations {
		isEmpty := func(v control.Vault) bool { return v.Pool == d.Pool && len(v.Shares) == 0 }
		hasTask := slices.ContainsFunc(st.Send, func(t control.Task) bool { return t.TargetPool == d.Pool })
		if slices.ContainsFunc(st.Vaults, isEmpty) && !hasTask {
			notes = append(notes, apiview.Condition(warncode.VaultUnused, phrase.Of(d.Pool), say.ProtectHints([]control.Destination{d}),
				"nothing is copied to vault %s.", d.To))
		}
	}
	return notes
}

// foreignVaults returns the directories of other appliances' vaults on the disks among destinations. It reads each disk once.
func (a *API) foreignVaults(ctx context.Context, destinations []control.Destination) (dirs []string) {
	hosted := a.svc.Hosting.Directories()
	for _, disk := range a.svc.VaultJobs.LocalDisks() {
		if !slices.ContainsFunc(destinations, func(d control.Destination) bool { return d.Kind == control.DestinationDisk && d.To == disk.Path }) {
			continue
		}
		for _, v := range a.svc.VaultJobs.InspectOnce(ctx, disk).Vaults {
			if v.IsForeign() && !slices.Contains(hosted, v.Dir) {
				dirs = append(dirs, v.Dir)
			}
		}
	}
	return dirs
}

// foreignVaultNotes offers a recovery from the vaults that foreignVaults has found.
func foreignVaultNotes(dirs []string) (notes []control.Condition) {
	for _, dir := range dirs {
		hints := hint.List{step.RecoverFrom(dir).Intro("if its appliance is lost")}
		notes = append(notes, apiview.Condition(warncode.VaultFound, phrase.Of(dir), hints, "%s holds the vault of another appliance.", dir))
	}
	return notes
}
