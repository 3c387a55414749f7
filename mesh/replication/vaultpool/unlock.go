package vaultpool

import (
	"context"

	"btrmesh/internal/hint"
	"btrmesh/vault/repo"
)

// Unlock removes the locks of other appliances, and then reads what they have kept this one from reading. It refuses a
// vault that another appliance has taken over.
func (v *Vault) Unlock(ctx context.Context, dry bool) (result repo.Unlocked, err error) {
	if v.State().TakenOverBy != "" {
		return repo.Unlocked{}, v.explain(errTakenOver)
	}
	err = v.use(ctx, func(r *repo.Repository) (err error) {
		result, err = r.Unlock(ctx, dry)
		return err
	})
	if err != nil || dry {
		return result, err
	}
	v.Question()
	v.Probe(ctx)
	return result, context.Cause(ctx)
}

// UnlockHint returns the hint that removes the lock which kept the last probe from reading the vault, or "".
func (v *Vault) UnlockHint() hint.Hint {
	if lock := v.Status().lock; lock == nil || !lock.IsAppliance {
		return hint.Hint{}
	}
	return unlockHint(v.name)
}

func unlockHint(vault string) hint.Hint {
	return hint.VaultUnlock.For(vault).Intro("if that appliance is lost")
}
