package api

import (
	"context"

	"btrmesh/internal/fail"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/mesh/text/apiview"
	"btrmesh/mesh/text/say"
	"btrmesh/vault/recoverykey"
)

func parseKey(text string) (recoverykey.Key, error) {
	key := recoverykey.Typed(text)
	if key.IsZero() {
		return key, problem.Errorf(problem.CodeWrongKey, "the recovery key is empty.")
	}
	return key, nil
}

func (a *API) sheetOf(v *vaultpool.Vault) control.VaultSheet {
	location := v.State().Location
	return control.VaultSheet{
		Vault: v.Name(), Appliance: a.Name(), Location: string(location), Kind: apiview.VaultKind(location), CACert: v.State().CACert,
		IsBucket: location.Kind() == vaultpool.InBucket, Key: v.Key().Text(), HostKey: v.State().HostKey.Fingerprint,
	}
}

// VaultSheet returns the recovery sheet of a vault, with its key.
func (a *API) VaultSheet(_ context.Context, req control.VaultRequest) (control.VaultSheet, error) {
	v, err := a.findVault(req.Vault)
	if err != nil {
		return control.VaultSheet{}, err
	}
	if v.State().KeyRevoked {
		return control.VaultSheet{}, fail.VaultKeyRevoked(v.Name())
	}
	return a.sheetOf(v), nil
}

// ConfirmVault makes a vault count as a copy, if the key is right.
func (a *API) ConfirmVault(ctx context.Context, req control.ConfirmVault) (control.VaultChange, error) {
	v, err := a.findVault(req.Vault)
	if err != nil {
		return control.VaultChange{}, err
	}
	key, err := parseKey(req.Key)
	if err != nil {
		return control.VaultChange{}, err
	}
	change := control.VaultChange{Known: true, Plan: req.Would("count vault %s as a copy", v.Name())}
	if change.Unchanged, err = a.svc.VaultJobs.Confirm(ctx, v, key, req.DryRun); err != nil {
		return control.VaultChange{}, err
	}
	if v, err = a.findVault(req.Vault); err != nil { // a new password reloads it
		return control.VaultChange{}, err
	}
	change.Vault, err = a.showVault(v)
	return change, err
}

// RekeyVault replaces the recovery key of a vault.
func (a *API) RekeyVault(ctx context.Context, req control.RekeyVault) (control.VaultChange, error) {
	v, err := a.findVault(req.Vault)
	if err != nil {
		return control.VaultChange{}, err
	}
	var key recoverykey.Key
	if req.Key != "" {
		if key, err = parseKey(req.Key); err != nil {
			return control.VaultChange{}, err
		}
	}
	result, err := a.svc.VaultJobs.Rekey(ctx, v, key, req.DryRun)
	if err != nil {
		return control.VaultChange{}, err
	}
	change := control.VaultChange{
		Known: true, Unchanged: result.Unchanged, Warnings: []phrase.Text{say.RekeyLimits},
		Plan: req.Would("replace the recovery key of vault %s", v.Name()),
	}
	if result.OtherKeys > 0 {
		change.Warnings = append(change.Warnings,
			phrase.Sprintf("the vault keeps %s; see restic key list, and restic key remove",
				quantity.Count(int64(result.OtherKeys), "other key")))
	}
	if !req.DryRun {
		change.Sheet = new(a.sheetOf(result.Vault))
		if req.Key != "" { // the output of a script often goes to a log
			change.Sheet.Key = ""
		}
	}
	change.Vault, err = a.showVault(result.Vault)
	return change, err
}
