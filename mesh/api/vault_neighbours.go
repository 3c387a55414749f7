package api

import (
	"context"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/text/apiview"
	"btrmesh/mesh/text/say"
	"btrmesh/state"
)

// leftVaultNotes names the vaults whose history is out of reach, because this appliance uses another one on their disk.
// offered are those that have a note already.
func (a *API) leftVaultNotes(ctx context.Context, offered []string) (notes []control.Condition) {
	exempt := slices.Concat(offered, a.svc.Hosting.Directories())
	for _, dir := range a.svc.VaultJobs.LeftBehind(ctx) {
		if slices.Contains(exempt, dir) {
			continue
		}
		hints := hint.List{step.RecoverFrom(dir).Intro("if it is from an earlier installation of this appliance")}
		notes = append(notes, apiview.Condition(warncode.VaultFound, phrase.Of(dir), hints,
			"%s holds another vault, which restores do not search.", dir))
	}
	return notes
}

// doubledVaultNotes names the policies whose shares are stored twice on one disk since a recovery.
func (a *API) doubledVaultNotes(policies []state.Policy, tasks []state.Task) (notes []control.Condition) {
	for _, p := range policies {
		recovered, other, found := a.svc.VaultJobs.Doubled(p, tasks)
		if !found {
			continue
		}
		fix := hint.PolicyEdit.For(p.Name).With("--to", recovered.Name())
		for _, to := range p.Targets {
			name, isVault := model.VaultOf(to.Pool)
			if !isVault {
				name = a.Peers.NameOf(to.Appliance) + say.Prefixed(":", to.Pool)
			}
			if to.Pool != other.PoolName() && to.Pool != recovered.PoolName() {
				fix = fix.With("--to", name)
			}
		}
		fix = fix.With("--remove-to", other.Name()).Introf("to continue only %s and keep both histories", recovered.Name())
		notes = append(notes, apiview.Condition(warncode.VaultDoubled, phrase.Of(p.Name), hint.List{fix},
			"shares of policy %s are stored twice on one disk, in the vaults %s and %s.", p.Name, recovered.Name(), other.Name()))
	}
	return notes
}
