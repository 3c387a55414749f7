package warning

import (
	"slices"
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/seq"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
)

// formerPlaces warns about each place of a lost appliance that its successor does not use yet. It is only a notice once
// the owner has dismissed it, or has disabled the only policy that used the place.
func (svc *Service) formerPlaces(me state.Appliance, inv *inventory.Inventory) (list []control.Condition) {
	report, _ := inv.Member(svc.Me)
	for _, place := range me.FormerPlaces {
		isBack := slices.ContainsFunc(inv.TasksOf(svc.Me), func(t inventory.Task) bool {
			_, hasCopy := inv.Copy(t.Route())
			return t.Target == place.Holder && t.TargetPool == place.Pool && (hasCopy || !t.CommittedAt.IsZero())
		})
		if isBack {
			continue
		}
		c := svc.formerPlace(place, inv)
		if slices.ContainsFunc(report.Policies, func(p state.Policy) bool { return p.Name == place.Policy && p.Disabled }) {
			c.Level = control.Note
		}
		list = append(list, dismissible(me, c))
	}
	return list
}

func (svc *Service) formerPlace(place state.FormerPlace, inv *inventory.Inventory) control.Condition {
	subject := place.Pool
	if place.Holder != svc.Me {
		subject = svc.Peers.NameOf(place.Holder) + ":" + place.Pool
	}
	name := subject
	switch vault, isVault := model.VaultOf(place.Pool); {
	case isVault:
		name = "vault " + vault
	case place.Holder == svc.Me:
		name = "the disk " + place.Pool
	case !svc.Members.Has(place.Holder):
		name = describeStranger(place, inv.TasksOf(svc.Me))
	}
	hints := svc.View.Adviser.ForFormerPlace(inv, place)
	hints = append(hints, hint.NoticeDismiss.For(warncode.PlaceFormer, subject).Remark("to do without it"))
	target := state.PolicyTarget{Appliance: place.Holder, Pool: place.Pool}
	hints = hints.Append(svc.View.Adviser.ForAbsentPlace(inv, svc.Me, target)...)
	return apiview.Condition(warncode.PlaceFormer, phrase.Of(subject), hints,
		"%s had copies before the recovery, and gets none now. It may have newer work.", name)
}

// describeStranger names a holder that this appliance has never met. Only the name of its task is recorded, which a policy
// makes from those of the share and the holder. own are the local tasks.
func describeStranger(place state.FormerPlace, own []inventory.Task) string {
	holder := place.Task
	for _, t := range own {
		rest, isOfShare := strings.CutPrefix(place.Task, plan.TaskName(t.ShareName, "", func(string) bool { return false }))
		if isOfShare && rest != "" && len(rest) < len(holder) {
			holder = rest
		}
	}
	if place.Policy == "" || holder == place.Task || holder == place.Pool {
		return "the target of task " + place.Task
	}
	return holder + ", the target of task " + place.Task + ","
}

// recoveryTests returns the results of the places that still receive copies from this appliance, or on it.
func (svc *Service) recoveryTests(me state.Appliance, inv *inventory.Inventory) (list []control.LastRecoveryTest) {
	for _, test := range me.RecoveryTests {
		isInUse := slices.ContainsFunc(inv.Tasks(), func(t inventory.Task) bool {
			return t.Target == test.Holder && t.TargetPool == test.Pool && t.Phase.Runs()
		})
		if isInUse {
			list = append(list, control.LastRecoveryTest{
				Appliance: svc.Peers.NameOf(test.Holder), Pool: test.Pool, PassedAt: test.PassedAt, FailedAt: test.FailedAt,
			})
		}
	}
	return list
}

func failedRecoveryTests(tests []control.LastRecoveryTest) (list []control.Condition) {
	for _, test := range seq.Filter(tests, func(t control.LastRecoveryTest) bool { return !t.FailedAt.IsZero() }) {
		place := test.Appliance + ":" + test.Pool
		list = append(list, apiview.Condition(warncode.RecoveryTestFailed, phrase.Of(place),
			hint.List{step.TestRecovery(place).Remark("shows the cause, or ends this warning")},
			"%s did not pass its last recovery test.", phrase.PlaceAt(place)))
	}
	return list
}
