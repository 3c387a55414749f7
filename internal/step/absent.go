package step

import "btrmesh/internal/hint"

// GivingUpShares introduces a last resort after which nothing asks for the recovery of some shares.
func GivingUpShares(lastResort hint.Hint) hint.Hint {
	return lastResort.AsLastResort().Intro("if it will not return and you do not need its shares,")
}

// SeeAbsentPlaces ends an error that waits for a place. Status knows why each is absent, and how to give it up.
func SeeAbsentPlaces() hint.Hint {
	return hint.Status.Remark("shows how to bring a place back, or to give it up")
}

// ForgetPool gives up a disk. place is POOL or APPLIANCE:POOL.
func ForgetPool(place string) hint.Hint { return hint.PoolForget.For(place).AsLastResort() }

// ForgetVault gives up a vault.
func ForgetVault(name string) hint.Hint { return hint.VaultRemove.For(name).AsLastResort() }

// RemoveAppliance removes a present or former member that is lost. Status then leads to the recovery of its shares.
func RemoveAppliance(name string) hint.Hint {
	return hint.ApplianceRemove.For(name).Switch("--lost").AsLastResort()
}

// ForgetAppliance gives up a present or former member, together with its shares.
func ForgetAppliance(name string) hint.Hint { return RemoveAppliance(name).Switch("--forget") }
