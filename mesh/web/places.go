package web

import (
	"cmp"
	"html/template"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/copystate"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/text/sharecount"
)

// placeKind says what a place is.
type placeKind uint8

const (
	appliancePlace placeKind = iota
	diskPlace                // a pool that is plugged in to take copies
	vaultPlace
)

// storagePlace is somewhere that holds shares or copies of them.
type storagePlace struct {
	Kind  placeKind
	Name  string
	Host  control.Appliance // the appliance itself, or the one that a disk or a vault belongs to
	Disk  control.Disk      // of a disk that may be away
	Vault *control.Vault    // of a vault of this appliance
	pool  string            // of a disk or a vault

	Tone   tone
	State  string
	Absent bool
	Pools  []control.Pool
	Out    int // shares that this appliance sends to it
	In     int // shares that this appliance holds for it

	Tasks    []control.Task // that send to it from this appliance
	Policies []string       // that maintain the enabled ones, sorted
	IsUnused bool           // it could take copies of the shares of this appliance, and gets none

	Held     int64 // shares in a vault of another appliance
	HasDisks bool  // some pools of this appliance are places of their own
}

// IsAppliance reports whether the place is a member of the mesh.
func (p storagePlace) IsAppliance() bool { return p.Kind == appliancePlace }

// IsVault reports whether the place is a vault of any member.
func (p storagePlace) IsVault() bool { return p.Kind == vaultPlace }

// Address selects the place in a command.
func (p storagePlace) Address() string {
	if p.IsAppliance() {
		return p.Name
	}
	return p.Host.Name + ":" + p.pool
}

// URL returns the page of the place.
func (p storagePlace) URL() string {
	if p.Vault != nil {
		return vaultURL(p.Name)
	}
	return placeURL(p.Address())
}

// isOurs reports whether this appliance can send copies to the place.
func (p storagePlace) isOurs() bool {
	if p.IsVault() {
		return p.Vault != nil
	}
	return !p.IsAppliance() || !p.Host.Self
}

// targets returns the pools of the place to which tasks send, as APPLIANCE:POOL.
func (p storagePlace) targets() (addresses []string) {
	for _, t := range p.Tasks {
		addresses = append(addresses, t.Target+":"+t.TargetPool)
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}

// isFull reports whether the place has refused a copy for lack of room.
func (p storagePlace) isFull() bool {
	return slices.ContainsFunc(p.Tasks, lacksRoom)
}

func lacksRoom(t control.Task) bool {
	return t.Health.Reason == copystate.ReasonNoSpace || t.Health.Reason == copystate.ReasonQuota
}

// Icon returns the symbol of the place's kind.
func (p storagePlace) Icon() string {
	switch p.Kind {
	case diskPlace:
		return "usb"
	case vaultPlace:
		return "vault"
	case appliancePlace:
	}
	return "nas"
}

// Anchor returns the id of the place's row.
func (p storagePlace) Anchor() string { return "place-" + p.Address() }

// poolName identifies a pool in the mesh.
type poolName struct{ appliance, pool string }

// placesIn lists each appliance, followed by its disks and its vaults. vaults lists those of this appliance.
func placesIn(st control.Status, vaults []control.Vault) []storagePlace {
	disks := disksIn(st)
	var places []storagePlace
	for _, a := range st.Appliances {
		first := len(places)
		places = append(places, appliancePlaceOf(a))
		for _, d := range disks {
			if d.Appliance == a.Name {
				places = append(places, diskPlaceOf(a, d))
			}
		}
		places = append(places, vaultPlacesOf(a, st, vaults)...)
		own := places[first:]
		own[0].HasDisks = slices.ContainsFunc(own, func(p storagePlace) bool { return p.Kind == diskPlace })
		find := func(pool string) *storagePlace {
			return &own[max(0, slices.IndexFunc(own, func(p storagePlace) bool { return !p.IsAppliance() && p.pool == pool }))]
		}
		for _, pool := range st.Pools {
			if pool.Appliance == a.Name && !model.IsVault(pool.Name) {
				find(pool.Name).addPool(pool)
			}
		}
		sent := map[string][]control.Task{} // by pool
		for _, t := range st.Send {
			if t.Target != a.Name {
				continue
			}
			find(t.TargetPool).Tasks = append(find(t.TargetPool).Tasks, t)
			if t.Enabled {
				sent[t.TargetPool] = append(sent[t.TargetPool], t)
			}
		}
		for pool, tasks := range sent {
			place := find(pool)
			place.Out += countSent(tasks)
			place.Policies = withPoliciesOf(tasks, place.Policies)
		}
		received := seq.Filter(st.Receive, func(r control.Replica) bool { return r.Source == a.Name && !a.Self })
		own[0].In = len(sharecount.Group(received, sharecount.OfReplica))
	}
	worst := worstCopies(places, st)
	for i, p := range places {
		places[i].IsUnused = p.isUnusedIn(st)
		places[i].showCopies(worst[p.Address()])
	}
	return places
}

func (p storagePlace) isUnusedIn(st control.Status) bool {
	hasShares := len(st.Send) > 0 || len(st.Verdict.WithoutTask) > 0
	if !hasShares || !p.isOurs() || p.Absent || len(p.Tasks) > 0 {
		return false
	}
	switch p.Kind {
	case vaultPlace:
		return p.Vault.Confirmed
	case diskPlace: // it is a place because another member uses it
		return false
	case appliancePlace:
	}
	usesItsDisk := slices.ContainsFunc(st.Send, func(t control.Task) bool { return t.Target == p.Name })
	return !usesItsDisk && !p.Host.Draining && !p.Host.TrustWithdrawn
}

// withPoliciesOf adds the policies that maintain some tasks to a sorted list.
func withPoliciesOf(tasks []control.Task, policies []string) []string {
	for _, t := range tasks {
		if i, isListed := slices.BinarySearch(policies, t.Policy); t.Policy != "" && !isListed {
			policies = slices.Insert(policies, i, t.Policy)
		}
	}
	return policies
}

// disksIn returns the pools that only take copies: those that may be away, and the local ones for local shares.
func disksIn(st control.Status) []control.Disk {
	disks := slices.Clone(st.Disks)
	known := map[poolName]bool{}
	for _, d := range disks {
		known[poolName{d.Appliance, d.Pool}] = true
	}
	for _, t := range st.Send {
		known[poolName{st.Node.Appliance, t.Pool}] = true
	}
	for _, t := range st.Send {
		target := poolName{t.Target, t.TargetPool}
		if t.Target == st.Node.Appliance && !known[target] {
			known[target] = true
			disks = append(disks, control.Disk{Appliance: t.Target, Pool: t.TargetPool})
		}
	}
	return slices.DeleteFunc(disks, func(d control.Disk) bool { return model.IsVault(d.Pool) || d.HasShares })
}

func appliancePlaceOf(a control.Appliance) storagePlace {
	p := storagePlace{Kind: appliancePlace, Name: a.Name, Host: a, Tone: good, State: say.Capital(a.State)}
	if a.State != control.Online {
		p.Tone = warn
		p.Absent = true
	}
	if a.Away {
		p.Tone = idle
		p.State = "Away"
	}
	return p
}

func diskPlaceOf(host control.Appliance, d control.Disk) storagePlace {
	p := storagePlace{Kind: diskPlace, Name: d.Pool, Host: host, Disk: d, pool: d.Pool}
	p.Tone, p.State = diskState(d)
	p.Absent = d.State == control.DiskAway || d.State == control.DiskUnknown || d.State == ""
	return p
}

func diskState(d control.Disk) (tone, string) {
	switch {
	case d.Overdue:
		return warn, "Overdue"
	case d.State == control.DiskAway:
		return idle, "Away"
	case d.State == control.DiskBlocked:
		return warn, "Blocked"
	case d.State == control.DiskUpdating:
		return busy, "Catching up"
	case d.State == control.DiskReady, d.State == control.DiskInUse:
		return good, "Plugged in"
	case d.State == "": // addPool corrects this if it is there
		return warn, "Not mounted"
	}
	return warn, "Unknown"
}

func (p *storagePlace) addPool(pool control.Pool) {
	p.Pools = append(p.Pools, pool)
	isAway := p.Disk.State == control.DiskAway
	switch {
	case p.Kind == diskPlace && p.Disk.State == "" && pool.State == control.PoolOpen:
		p.Tone, p.State = diskState(control.Disk{State: control.DiskReady})
		p.Absent = false
	case pool.Problem != "" && !isAway && !p.Absent:
		p.Tone = warn
		p.State = "Pool problem"
	}
}

func (p storagePlace) isTroubled() bool { return p.Tone == warn || p.Tone == bad }

// bySiteAndUrgency sorts places into sites, with the sites and places that have problems first.
func bySiteAndUrgency(places []storagePlace) []storagePlace {
	troubled := map[string]bool{}
	for _, p := range places {
		troubled[p.Host.Site] = troubled[p.Host.Site] || p.isTroubled()
	}
	first := func(is bool) int {
		if is {
			return 0
		}
		return 1
	}
	return slices.SortedStableFunc(slices.Values(places), func(a, b storagePlace) int {
		return cmp.Or(
			cmp.Compare(first(troubled[a.Host.Site]), first(troubled[b.Host.Site])),
			cmp.Compare(a.Host.Site, b.Host.Site),
			cmp.Compare(first(a.isTroubled()), first(b.isTroubled())))
	})
}

// ApplianceMark shows the state of an appliance with its icon.
func (locale) ApplianceMark(a control.Appliance) template.HTML {
	p := appliancePlaceOf(a)
	return mark(p.Tone, p.State)
}
