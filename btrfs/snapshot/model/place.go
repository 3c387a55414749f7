package model

import (
	"strings"

	"btrmesh/internal/phrase"
)

// A vault takes part in tasks, policies and reports as a pool of the appliance that writes it. The name of that
// pool is the name of the vault after vaultPrefix.
const vaultPrefix = phrase.VaultPrefix

// VaultPool returns the pool name of a vault.
func VaultPool(vault string) string { return vaultPrefix + vault }

// VaultOf returns the vault that a pool name refers to, or false for a btrfs pool.
func VaultOf(pool string) (vault string, isVault bool) { return strings.CutPrefix(pool, vaultPrefix) }

// IsVault reports whether a pool name refers to a vault.
func IsVault(pool string) bool { return strings.HasPrefix(pool, vaultPrefix) }
