package web

import (
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
)

// vaultStanding translates the state of a vault.
func vaultStanding(state control.VaultState) standing {
	switch state {
	case control.VaultOK:
		return standing{good, "Reachable"}
	case control.VaultFull:
		return standing{warn, "Full"}
	case control.VaultUnconfirmed:
		return standing{warn, "Key not confirmed"}
	case control.VaultInMemory:
		return standing{warn, "In memory"}
	case control.VaultUnchecked:
		return standing{warn, "Not checked"}
	case control.VaultTakenOver:
		return standing{warn, "Taken over"}
	case control.VaultUnavailable:
	}
	return standing{warn, "Unavailable"}
}

// vaultPlacesOf returns the vaults that an appliance writes. local lists those of this appliance.
func vaultPlacesOf(host control.Appliance, st control.Status, local []control.Vault) (places []storagePlace) {
	if host.Self {
		for _, v := range local {
			places = append(places, localVaultPlace(host, v))
		}
	} else {
		for _, pool := range remoteVaultPools(host.Name, st) {
			places = append(places, remoteVaultPlace(host, pool, st))
		}
	}
	for i, p := range places {
		j := slices.IndexFunc(st.Disks, func(d control.Disk) bool { return d.Appliance == host.Name && d.Pool == p.pool })
		if j < 0 {
			continue
		}
		places[i].Disk = st.Disks[j]
		if st.Disks[j].State == control.DiskAway {
			places[i].Tone, places[i].State = diskState(st.Disks[j])
			places[i].Absent = true
		}
	}
	return places
}

func localVaultPlace(host control.Appliance, v control.Vault) storagePlace {
	state := vaultStanding(v.State)
	p := storagePlace{
		Kind: vaultPlace, Name: v.Name, Host: host, Vault: &v, pool: v.Pool,
		Tone: state.Tone, State: state.Word, Absent: v.State == control.VaultUnavailable,
	}
	if v.SizeBytes != nil {
		p.Pools = []control.Pool{{Appliance: host.Name, Name: v.Pool, SizeBytes: v.SizeBytes, FreeBytes: v.FreeBytes}}
	}
	return p
}

// remoteVaultPools returns the pool names of the vaults that another appliance reports, or copies to.
func remoteVaultPools(appliance string, st control.Status) (pools []string) {
	for _, p := range st.Pools {
		if p.Appliance == appliance && model.IsVault(p.Name) {
			pools = append(pools, p.Name)
		}
	}
	for _, t := range st.MeshTasks {
		if t.Appliance == appliance && t.Enabled && model.IsVault(t.TargetPool) {
			pools = append(pools, t.TargetPool)
		}
	}
	slices.Sort(pools)
	return slices.Compact(pools)
}

// remoteVaultPlace describes a vault of another appliance by the copies that it reports there.
func remoteVaultPlace(host control.Appliance, pool string, st control.Status) storagePlace {
	p := storagePlace{Kind: vaultPlace, Name: locale{}.Place(host.Name, pool), Host: host, pool: pool}
	isHere := func(c control.Copy) bool { return c.Appliance == host.Name && c.Pool == pool }
	held := seq.Filter(st.Protection, func(share control.Protection) bool { return slices.ContainsFunc(share.Copies, isHere) })
	p.Held = countShares(held)
	var copies []control.Copy
	for _, share := range held {
		copies = append(copies, seq.Filter(share.Copies, isHere)...)
	}
	isFor := func(reason copystate.Reason) func(control.Copy) bool {
		return func(c control.Copy) bool { return c.Health.Reason == reason }
	}
	state := standing{idle, "No copy yet"}
	switch {
	case host.State != control.Online:
		state = standing{warn, "Offline"}
		p.Absent = true
	case slices.ContainsFunc(copies, isFor(copystate.ReasonPlaceUnavailable)):
		state = vaultStanding(control.VaultUnavailable)
		p.Absent = true
	case slices.ContainsFunc(copies, isFor(copystate.ReasonKeyUnconfirmed)):
		state = vaultStanding(control.VaultUnconfirmed)
	case len(copies) > 0:
		state = vaultStanding(control.VaultOK)
	}
	p.Tone = state.Tone
	p.State = state.Word
	return p
}

// vaultKind says what a vault is stored in.
func vaultKind(v control.Vault) string {
	switch {
	case v.IsBucket:
		return "Encrypted vault in an S3 bucket"
	case v.Kind == control.VaultOnRESTServer:
		return "Encrypted vault on a REST server"
	case v.Kind == control.VaultOnSSHServer:
		return "Encrypted vault on an SSH server"
	case v.Kind == control.VaultAtFriend:
		return "Encrypted vault at a friend's"
	}
	return "Encrypted vault in a directory"
}

// isRemote reports whether a vault is reached over the network.
func isRemote(v control.Vault) bool {
	return v.IsBucket || v.Kind == control.VaultOnRESTServer || v.Kind == control.VaultOnSSHServer || v.Kind == control.VaultAtFriend
}

func (l locale) vaultNotes(p storagePlace) []string {
	if p.Vault == nil {
		return []string{"Encrypted vault that " + p.Host.Name + " writes"}
	}
	notes := []string{vaultKind(*p.Vault)}
	if p.Vault.Confirmed {
		notes = append(notes, "Recovery key confirmed")
	}
	if isRemote(*p.Vault) && !p.Absent { // there is nothing to unplug
		return notes
	}
	return append(notes, l.plugNotes(p)...)
}
