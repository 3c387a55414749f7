package apiview

import (
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/replication/vaultjobs"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/vault/repo"
)

// UnsyncedRisk completes a sentence about a vault for which LacksSync is true.
const UnsyncedRisk = "can lose its newest files in a power cut, because its server cannot flush them to disk (it lacks fsync)"

// Vault describes a vault, without its warnings and its damage.
func Vault(v *vaultpool.Vault, isFull bool) control.Vault {
	state, status := v.State(), v.Status()
	shown := control.Vault{
		Name: v.Name(), Pool: v.PoolName(), Location: string(state.Location), Kind: VaultKind(state.Location),
		IsBucket: state.Location.Kind() == vaultpool.InBucket,
		State:    vaultState(v, isFull), Confirmed: state.IsConfirmed(), ReadData: state.ReadsData(),
		Shares: []string{}, StoredBytes: status.StoredBytes, LimitBytesPerSecond: UnlessZero(uint64(state.LimitBytesPerSecond)),
		LimitHours: state.LimitHours, CreatedAt: state.CreatedAt, CheckedAt: state.CheckedAt, AnsweredAt: status.AnsweredAt,
	}
	// Both schedules start at the addition, although nothing was read or pruned then.
	if !state.ReadAt.Equal(state.CreatedAt) {
		shown.ReadAt = state.ReadAt
	}
	if !state.PrunedAt.Equal(state.CreatedAt) {
		shown.PrunedAt = state.PrunedAt
	}
	if terms, isAtFriend := v.Terms(); isAtFriend { // as of the latest request
		status.Space = vaultpool.SpaceAtFriend(terms)
	}
	if status.Space.Total > 0 && status.Problem == nil {
		shown.SizeBytes = &status.Space.Total
		shown.FreeBytes = &status.Space.Free
	}
	for _, replica := range v.Replicas() {
		shown.Shares = append(shown.Shares, replica.Share)
		shown.Snapshots += int64(len(replica.Snapshots))
	}
	shown.Parts = sharetree.OfNames(shown.Shares).Nested()
	return shown
}

// VaultKind names the kind of storage at a location.
func VaultKind(at vaultpool.Location) control.VaultKind {
	return map[vaultpool.Kind]control.VaultKind{
		vaultpool.InDirectory: control.VaultInDirectory, vaultpool.InBucket: control.VaultInBucket,
		vaultpool.OnRESTServer: control.VaultOnRESTServer, vaultpool.AtFriend: control.VaultAtFriend,
		vaultpool.OnSSHServer: control.VaultOnSSHServer,
	}[at.Kind()]
}

func vaultState(v *vaultpool.Vault, isFull bool) control.VaultState {
	switch pool := v.View(); {
	case pool.IsReadOnly():
		return control.VaultTakenOver
	case !pool.IsOpen():
		return control.VaultUnavailable
	case pool.Evidence.InMemory:
		return control.VaultInMemory
	case pool.Evidence.Unconfirmed:
		return control.VaultUnconfirmed
	case pool.Evidence.Unchecked:
		return control.VaultUnchecked
	case isFull:
		return control.VaultFull
	default:
		return control.VaultOK
	}
}

// VaultCheck converts the result of a check.
func VaultCheck(c vaultjobs.Checked) *control.VaultCheck {
	return &control.VaultCheck{
		ReadAll: c.ReadAll, ReadBytes: c.ReadBytes, HarmedFiles: int64(c.HarmedFiles), PutBackSnapshots: int64(c.PutBack),
		LostSnapshots: int64(c.LostSnapshots), DamagedSnapshots: int64(len(c.Damaged)),
	}
}

// VaultPrune converts the result of a prune.
func VaultPrune(r repo.PruneResult, kind vaultpool.Kind) *control.VaultPrune {
	return &control.VaultPrune{
		FreedBytes: r.FreedBytes, RepackedBytes: r.RepackedBytes, StoredBytes: r.StoredBytes,
		FreedLater: kind == vaultpool.AtFriend && r.FreedBytes > 0,
	}
}
