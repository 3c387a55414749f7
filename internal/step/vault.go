package step

import "btrmesh/internal/shell"

// NewVaultComment marks the hint that creates a vault. Without it, the same command changes a known one.
const NewVaultComment = "starts a new vault"

// AddNewVault returns the hint that creates a vault.
func AddNewVault(name, location string) string {
	return shell.Command("sudo btrmesh vault add %s %s  # ", name, location) + NewVaultComment
}

// UsedVaultComment marks the hint that adds a removed vault again.
const UsedVaultComment = "uses it again, with the key on its sheet"

// UseVaultAgain returns the hint that adds a removed vault again.
func UseVaultAgain(name, location string) string {
	return shell.Command("sudo btrmesh vault add %s %s  # ", name, location) + UsedVaultComment
}
