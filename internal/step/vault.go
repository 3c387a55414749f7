package step

import "btrmesh/internal/shell"

// NewVaultComment marks the hint that creates a vault. Without it, the same command changes a known one.
const NewVaultComment = "starts a new vault"

// AddNewVault returns the hint that creates a vault.
func AddNewVault(name, location string) string {
	return shell.Command("sudo btrmesh vault add %s %s  # ", name, location) + NewVaultComment
}
