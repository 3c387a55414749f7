package setting

import (
	"slices"
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/state/task"
)

// VaultEverySeconds is the interval that is proposed for a vault. Each copy makes requests that a provider may bill.
const VaultEverySeconds = 3600

// IsTooOftenForVault reports whether settings fall short of that interval for a target of the form APPLIANCE:POOL.
func IsTooOftenForVault(targets []string, settings task.Settings) bool {
	return slices.ContainsFunc(targets, IsVaultTarget) && settings.Schedule == "" && settings.EverySeconds < VaultEverySeconds
}

// IsVaultTarget reports whether a target of the form APPLIANCE:POOL is a vault.
func IsVaultTarget(target string) bool {
	_, pool, _ := strings.Cut(target, ":")
	return model.IsVault(pool)
}
