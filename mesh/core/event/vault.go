package event

import "log/slog"

// VaultAdded returns a vault.added event. previousOwner is the appliance from which it was taken over, if any.
func VaultAdded(vault, location, previousOwner string) Event {
	return newEvent(slog.LevelInfo, "vault.added", "vault added", "vault", vault, "location", location, "taken_from", previousOwner)
}

// VaultRemoved returns a vault.removed event.
func VaultRemoved(vault string) Event {
	return newEvent(slog.LevelInfo, "vault.removed", "vault removed", "vault", vault)
}

// VaultHarmed returns a vault.harmed event.
func VaultHarmed(vault string, files, lostSnapshots, damagedSnapshots int) Event {
	return newEvent(slog.LevelWarn, "vault.harmed", "files of a vault were missing or altered",
		"vault", vault, "files", files, "lost_snapshots", lostSnapshots, "damaged_snapshots", damagedSnapshots)
}

// VaultPruned returns a vault.pruned event.
func VaultPruned(vault string, freedBytes, storedBytes int64) Event {
	return newEvent(slog.LevelInfo, "vault.pruned", "vault pruned", "vault", vault, "freed_bytes", freedBytes, "stored_bytes", storedBytes)
}
