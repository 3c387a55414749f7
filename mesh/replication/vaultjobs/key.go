package vaultjobs

import (
	"context"

	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/vault/recoverykey"
)

// Confirm records that the owner has the key of a vault. It reports whether that was known already. If another program has
// revoked the key, it accepts any password that opens the vault, and v is then no longer in use.
func (svc *Service) Confirm(ctx context.Context, v *vaultpool.Vault, key recoverykey.Key, dry bool) (wasConfirmed bool, err error) {
	v.ProbeBriefly(ctx)
	before := v.State()
	switch {
	case before.KeyRevoked && key.Matches(v.Key()):
		return false, fail.VaultKeyRevoked(v.Name())
	case before.KeyRevoked:
		added, err := svc.Add(ctx, vaultpool.Request{Name: v.Name(), Location: before.Location, Key: key, MustExist: true, DryRun: dry})
		if err != nil {
			return false, err
		}
		v = added.Vault
	case !key.Matches(v.Key()):
		return false, vaultpool.WrongKey(key, "that is not the recovery key of vault %s.", v.Name()).
			Hint(hint.VaultSheet.For(v.Name()).Intro("to print the sheet again"))
	}
	if before.IsConfirmed() || dry {
		return before.IsConfirmed(), nil
	}
	if err := v.Confirm(ctx); err != nil {
		return false, err
	}
	return false, svc.rescan(ctx)
}

// Rekey changes the key of a vault. A key that the owner gives is confirmed. If it is zero, Confirm completes the change.
func (svc *Service) Rekey(ctx context.Context, v *vaultpool.Vault, key recoverykey.Key, dry bool) (vaultpool.Rekeyed, error) {
	result, err := svc.Vaults.Rekey(ctx, v, key, dry)
	if err != nil || dry {
		return result, err
	}
	if !key.IsZero() {
		if _, err := svc.Confirm(ctx, result.Vault, key, false); err != nil {
			return result, err
		}
	}
	svc.Log.Info("recovery key set", "vault", v.Name(), "confirmed", !key.IsZero())
	return result, svc.rescan(ctx)
}
