package monitor

import (
	"maps"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/model"
	"btrmesh/internal/shell"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/facts/inventory"
	"btrmesh/mesh/internal/facts/lifecycle"
	"btrmesh/mesh/internal/facts/placement"
	"btrmesh/mesh/internal/facts/shares"
	"btrmesh/mesh/internal/text/view"
	"btrmesh/state"
	"btrmesh/state/task"
)

const codeKeysExposed = "keys.exposed"

// exposedKeys warns about each pool that has or gets a copy of the subvolume with this appliance's keys. A dismissed
// warning is a notice.
func (svc *Service) exposedKeys(me state.Appliance, inv *inventory.Inventory) (list []control.Condition) {
	remedies := svc.exposures(inv)
	for _, place := range slices.Sorted(maps.Keys(remedies)) {
		hints := append(remedies[place],
			shell.Command("sudo btrmesh notice dismiss %s %s  # if you trust everyone who can read it", codeKeysExposed, place))
		c := view.Condition(codeKeysExposed, place, control.Note, hints,
			"the copies on %s include %s, unencrypted. Whoever reads them can act as %s and open its vaults.", place, svc.StateDir, svc.Name())
		if !isDismissed(me, c) {
			c.Level = control.Degraded
		}
		list = append(list, c)
	}
	return list
}

// exposures returns the commands that end the exposure of the keys, by APPLIANCE:POOL.
func (svc *Service) exposures(inv *inventory.Inventory) map[string][]string {
	remedies := map[string][]string{}
	var subvolumes []btrfs.UUID
	for _, k := range svc.Keys {
		subvolumes = append(subvolumes, k.Subvolume)
	}
	report, _ := inv.Member(svc.Me)
	for _, t := range inv.TasksOf(svc.Me) {
		hasKeys := slices.ContainsFunc(svc.Keys, func(k shares.KeyPlace) bool { return k.Subvolume == t.Share.Subvolume })
		goesToPool := t.Kind == lifecycle.Replicate && !model.IsVault(t.TargetPool)
		_, hasCopy := inv.Copy(t.Route())
		if hasKeys && goesToPool && (t.Phase.Runs() || (hasCopy && t.Phase != task.Archived)) {
			place := svc.Peers.NameOf(t.Target) + ":" + t.TargetPool
			remedies[place] = append(remedies[place], stopHint(t, report.Policies))
		}
	}
	for _, subvolume := range slices.Compact(subvolumes) {
		for _, c := range inv.CopiesOf(subvolume) {
			if !model.IsVault(c.PoolName) {
				place := svc.Peers.NameOf(c.ID.Holder) + ":" + c.PoolName
				remedies[place] = append(remedies[place], svc.View.On(c.ID.Holder, shell.Command("sudo btrmesh replica delete %s", c.Address)))
			}
		}
	}
	return remedies
}

// stopHint returns the command that ends a task for good. A policy that names the share would replace an archived task.
func stopHint(t inventory.Task, policies []state.Policy) string {
	for _, p := range policies {
		if !placement.Names(p, placement.Share{Name: t.ShareName, PoolName: t.PoolName}) || p.Name != t.Policy {
			continue
		}
		hint := []string{shell.Command("sudo btrmesh policy edit %s", p.Name)}
		for _, pattern := range append(slices.Clone(p.Exclude), placement.Literal(t.PoolName+":"+t.ShareName)) {
			hint = append(hint, shell.Command("--exclude %s", pattern))
		}
		return strings.Join(hint, " ")
	}
	return shell.Command("sudo btrmesh task archive %s", t.Name)
}
