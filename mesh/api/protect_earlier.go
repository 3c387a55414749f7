package api

import (
	"cmp"
	"context"
	"slices"

	"btrmesh/files/ondisk"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
)

// checkNoEarlierVault fails if this appliance is about to start new copies beside a vault that seems to have its earlier
// ones, as after a reinstallation. fresh is the vault that the owner can add instead.
func (a *API) checkNoEarlierVault(ctx context.Context, disk namedDisk, fresh control.AddVault) error {
	isInUse := disk.vault != nil || disk.pool.There.Used
	if isInUse || disk.mount.Type == "" || disk.mount.IsSystem {
		return nil
	}
	hosted := a.svc.Hosting.Directories()
	vaults := seq.Filter(disk.foreignVaults(), func(v ondisk.Vault) bool { return !slices.Contains(hosted, v.Dir) })
	if len(vaults) == 0 {
		return nil
	}
	here, err := a.svc.Recovery.Installation(ctx)
	if err != nil {
		return err
	}
	vaults = seq.Filter(vaults, func(v ondisk.Vault) bool { return v.RelationTo(here) != ondisk.Unrelated })
	if len(vaults) == 0 {
		return nil
	}
	slices.SortStableFunc(vaults, func(v, w ondisk.Vault) int {
		return cmp.Or(cmp.Compare(w.RelationTo(here), v.RelationTo(here)), w.Exterior.WrittenAt.Compare(v.Exterior.WrittenAt))
	})
	removed, err := a.removedVaults()
	if err != nil {
		return err
	}
	e := problem.Errorf(problem.CodeVaultExists, "%s has a vault already. Nothing was changed.", disk.path)
	for _, v := range vaults {
		if name := removed.nameOf(v); name != "" {
			e = e.Fact("%s is a vault that you have removed", v.Dir).Hint(hint.VaultAddAgain.For(name, v.Dir))
			continue
		}
		e = e.Fact("%s %s", v.Dir, describeRelation(v.RelationTo(here), here.Name)).
			Hint(step.RecoverFrom(v.Dir).Intro("to continue it, with the key on its sheet"))
	}
	e = e.Hint(hint.VaultAddNew.For(fresh.Name, fresh.Location).Intro("if it is another machine's, or its key is lost"))
	if disk.pool.IsOpen() {
		e = e.Hint(hint.Protect.With("--to", a.Name()+":"+disk.pool.Name).Intro("for unencrypted copies beside it"))
	}
	return e
}

func describeRelation(r ondisk.Relation, appliance string) string {
	switch r {
	case ondisk.SameShares:
		return "has copies of this appliance's shares"
	case ondisk.SameName:
		return "is from an appliance called " + appliance
	case ondisk.MaybeLostPlace:
		return "may have the copies that an earlier installation made of this appliance's shares"
	default:
		return "may be from a machine that this one replaces, because no data pool here has a share with files"
	}
}
