package api

import (
	"context"
	"fmt"
	"strings"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/vault/repo"
)

// UnlockVault removes the locks of other appliances from a vault. That takes 15 seconds if there are any.
func (a *API) UnlockVault(ctx context.Context, req control.UnlockVault) (control.VaultChange, error) {
	v, err := a.findVault(req.Vault)
	if err != nil {
		return control.VaultChange{}, err
	}
	result, err := a.svc.VaultJobs.Unlock(ctx, v, req.DryRun)
	if err != nil {
		return control.VaultChange{}, err
	}
	change := control.VaultChange{Known: true, Unchanged: len(result.Removed) == 0}
	change.Plan = req.Would("remove %s from vault %s", a.describeLocks(result.Removed), v.Name())
	if len(result.Kept) > 0 {
		change.Warnings = []phrase.Text{phrase.Sprintf("the vault keeps %s, because only btrmesh stops when its lock is removed; "+
			"if that program has ended, wait up to 30 minutes%s",
			a.describeLocks(result.Kept), phrase.ForTerminal(" or run restic unlock --remove-all"))}
	}
	change.Vault, err = a.showVault(v)
	return change, err
}

func (a *API) describeLocks(locks []repo.Holder) string {
	if len(locks) == 0 {
		return "no lock"
	}
	var parts []string
	for _, lock := range locks {
		part := "an unreadable lock"
		if !lock.Time.IsZero() {
			part = fmt.Sprintf("the lock of %.64q (renewed %s)", lock.Host, lock.Time.In(a.Zone()).Format("2006-01-02 15:04 MST"))
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, " and ")
}
