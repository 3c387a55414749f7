package warning

import (
	"maps"
	"reflect"
	"slices"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/machine/container"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/health"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/placement"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// withheldForKeys warns about each share that has no copy because it contains the keys. A subvolume of the operating system
// gets only a notice, since a policy for all shares would leave it out anyway.
func (svc *Service) withheldForKeys(me state.Appliance) (list []control.Condition) {
	for _, s := range svc.Withheld() {
		if s.Reason != placement.HoldsKeys {
			continue
		}
		subject := s.Share.PoolName + ":" + s.Share.Name
		c := apiview.Condition(warncode.ShareHoldsKeys, phrase.Of(subject), svc.holdsKeysHints(subject),
			"%s is left out: %s.", s.Share.Name, apiview.SkipReason(s.Reason))
		if !s.Share.System {
			c.Level = control.Degraded
			c = dismissible(me, c)
		}
		list = append(list, c)
	}
	return list
}

// holdsKeysHints returns the commands that give a share an encrypted copy, or accept that it has none.
func (svc *Service) holdsKeysHints(share string) hint.List {
	encrypt := hint.VaultAdd.Help().Remark("a copy in a vault is encrypted")
	if vaults := svc.VaultJobs.Vaults.All(); len(vaults) > 0 {
		encrypt = hint.Protect.For(share).With("--to", vaults[0].Name()).With("--every", "1h").Remark("a copy in a vault is encrypted")
	}
	hints := hint.List{encrypt}
	if container.IsInside() {
		hints = append(hints, hint.Say("or stop the container, move its state to a subvolume of its own, and name that in compose.yaml"))
	}
	return append(hints, hint.NoticeDismiss.For(warncode.ShareHoldsKeys, share).Remark("if it needs no copy"))
}

// trackKeys updates and returns the records of the subvolumes that have or had this appliance's keys.
func (svc *Service) trackKeys(me state.Appliance, inv *inventory.Inventory) []state.KeyPlace {
	tasks := inv.TasksOf(svc.Me)
	places := health.TrackKeys(me.KeyPlaces, inv, tasks, svc.Now())
	if reflect.DeepEqual(places, me.KeyPlaces) {
		return places
	}
	err := svc.Store.Update(func(tx *state.Tx) error {
		return tx.ChangeAppliance(func(me *state.Appliance) { me.KeyPlaces = health.TrackKeys(me.KeyPlaces, inv, tasks, svc.Now()) })
	})
	if err != nil { // status must work on a full disk
		svc.Log.Warn("copies of the keys not recorded", "err", err)
	}
	return places
}

// exposedKeys warns about each pool to which an earlier release has sent this appliance's keys. A dismissed warning is a notice.
func (svc *Service) exposedKeys(me state.Appliance, inv *inventory.Inventory) (list []control.Condition) {
	remedies := svc.exposures(svc.trackKeys(me, inv), inv)
	for _, place := range slices.Sorted(maps.Keys(remedies)) {
		hints := append(remedies[place],
			hint.NoticeDismiss.For(warncode.KeysExposed, place).Remark("if you trust everyone who can read it"))
		c := apiview.Condition(warncode.KeysExposed, phrase.Of(place), hints,
			"the copies on %s include the keys of %s, unencrypted. Anyone who can read them can act as %[2]s and open its vaults.",
			phrase.PlaceAt(place), svc.Name())
		list = append(list, dismissible(me, c))
	}
	return list
}

// exposures returns the commands that end the exposure of the keys, by APPLIANCE:POOL.
func (svc *Service) exposures(places []state.KeyPlace, inv *inventory.Inventory) map[string]hint.List {
	remedies := map[string]hint.List{}
	add := func(holder certs.ID, pool string, fix hint.Hint) {
		if at := svc.Peers.NameOf(holder) + ":" + pool; !remedies[at].Has(fix) {
			remedies[at] = append(remedies[at], fix)
		}
	}
	hasKeys := func(subvolume btrfs.UUID) bool {
		i := state.IndexOfKeyPlace(places, subvolume)
		return i >= 0 && places[i].LeftAt.IsZero()
	}
	for _, place := range places {
		unlisted := slices.Clone(place.CopiedTo)
		for _, c := range health.CopiesWithKeys(inv, place) {
			fix := hint.ReplicaDelete.For(c.Address)
			if writer, _ := inv.Writer(c.Route()); writer.Phase.Runs() && !hasKeys(c.Share) {
				fix = hint.SnapshotDelete.For(c.Address).With("--before", "just now").Remark("after the next run; it keeps the newest")
			}
			if writer, _ := inv.Writer(c.Route()); writer.Phase.Runs() && hasKeys(c.Share) {
				add(c.ID.Holder, c.PoolName, hint.TaskArchive.For(writer.Name))
			}
			add(c.ID.Holder, c.PoolName, svc.View.On(c.ID.Holder, fix))
			unlisted = slices.DeleteFunc(unlisted, func(at state.PolicyTarget) bool { return at.Appliance == c.ID.Holder && at.Pool == c.PoolName })
		}
		for _, at := range unlisted {
			add(at.Appliance, at.Pool, svc.View.On(at.Appliance, hint.ReplicaList.Remark("mount the pool, and delete the replica with the keys")))
		}
	}
	return remedies
}
