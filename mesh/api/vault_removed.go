package api

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/files/ondisk"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
	"btrmesh/state/task"
)

// removedVaults recognises the vaults that this appliance has removed, by the archived tasks that wrote them.
type removedVaults map[string][]btrfs.UUID // by name, the IDs of its shares

func (a *API) removedVaults() (removedVaults, error) {
	table, err := state.Read(a.Store, shares.Read)
	if err != nil {
		return nil, fmt.Errorf("read shares: %w", err)
	}
	removed := removedVaults{}
	for _, t := range table.Tasks {
		name, isVault := model.VaultOf(t.TargetPool)
		hasWritten := isVault && t.Target == a.Me && !t.TargetDisk.IsZero()
		if hasWritten && t.Phase == task.Archived && a.svc.Vaults.Named(name) == nil {
			removed[name] = append(removed[name], table.Of(t).ID)
		}
	}
	return removed, nil
}

// nameOf returns the name that a vault on a disk had here, or "". If several had its shares, it prefers that of the disk.
func (r removedVaults) nameOf(v ondisk.Vault) string {
	var names []string
	for name, ids := range r {
		if v.IsForeign() && v.RelationTo(ondisk.Installation{Shares: ids}) == ondisk.SameShares {
			names = append(names, name)
		}
	}
	switch ofDisk := filepath.Base(filepath.Dir(v.Dir)); {
	case len(names) == 0:
		return ""
	case slices.Contains(names, ofDisk):
		return ofDisk
	}
	return slices.Min(names)
}

// removedVaultNotes offers to use the removed vaults on the mounted disks again. Their subjects are the directories.
func (a *API) removedVaultNotes(ctx context.Context) (notes []control.Condition, _ error) {
	removed, err := a.removedVaults()
	if len(removed) == 0 {
		return nil, err
	}
	for _, disk := range a.svc.VaultJobs.LocalDisks() {
		for _, v := range a.svc.VaultJobs.InspectOnce(ctx, disk).Vaults {
			if name := removed.nameOf(v); name != "" {
				notes = append(notes, apiview.Condition(warncode.VaultRemoved, phrase.Of(v.Dir), hint.List{hint.VaultAddAgain.For(name, v.Dir)},
					"%s holds a vault that you have removed.", v.Dir))
			}
		}
	}
	return notes, nil
}
