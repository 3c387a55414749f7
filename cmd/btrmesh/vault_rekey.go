package main

import (
	"errors"
	"io/fs"
	"slices"

	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
)

func runVaultRekey(s *session) error {
	key, err := s.keyForRekeying()
	if err != nil {
		return err
	}
	req := control.RekeyVault{Vault: s.arg(0), Key: key, Dry: s.dry}
	err = ask(s, control.RouteVaultRekey, req, func(c control.VaultChange) []string {
		headline := "✓ Added a new key to vault " + c.Vault.Name + ". The old key works until you have entered the new one."
		switch {
		case c.Unchanged || c.Sheet == nil:
			return []string{"✓ Vault " + c.Vault.Name + " has this key already. For a new key, name a file that does not exist."}
		case c.Vault.Confirmed:
			headline = "✓ Replaced the key of vault " + c.Vault.Name + "."
		}
		sheet := s.vaultSheet(*c.Sheet, s.text(flagKeyFile))
		return slices.Concat([]string{headline}, indentedWarnings(phrase.Strings(c.Warnings)), []string{""}, sheet, []string{""})
	})
	if err != nil || s.dry.DryRun || s.json || key != "" {
		return err
	}
	return s.offerConfirmation(req.Vault, "With the new key entered, the old sheet opens only earlier copies and versions of the vault.")
}

// keyForRekeying returns the content of --key-file, which it creates if necessary, or "" to let the daemon choose.
func (s *session) keyForRekeying() (string, error) {
	if !s.given(flagKeyFile) {
		return "", nil
	}
	key, err := s.fileOf(flagKeyFile)
	if !errors.Is(err, fs.ErrNotExist) {
		return key, err
	}
	if _, err := call(s, control.RouteVaultRekey, control.RekeyVault{Vault: s.arg(0), DryRun: true}); err != nil {
		return "", err
	}
	return s.newKeyInFile()
}
