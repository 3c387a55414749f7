package shares

import (
	"errors"
	"testing"

	"btrmesh/mesh/core/runs"
	"btrmesh/state"
)

func TestFind_InterpretsWhatTheOwnerDid(t *testing.T) {
	const (
		aside    = "mv photos old; "
		seen     = aside + "run first; "
		namesake = "create photos; add second photos usb; mv photos aside; "
		rollback = "create photos; add second photos tank; mv photos aside; fork aside photos; rm aside; write old; write photos"
		withPart = "create photos/raw; add part photos/raw tank; "
	)
	// Each case starts with the task "first", which sends photos to the place "tank".
	for _, c := range []struct {
		name, script, task, want string
		relation                 Relation
	}{
		{"renamed", "mv photos old", "first", "old", Same},
		{"deleted", "rm photos", "first", "", Gone},
		{"name reused", aside + "create photos", "first", "old", Same},
		{"recreated", "rm photos; create photos", "first", "photos", Unrelated},
		{"swapped", aside + "clone old photos", "first", "photos", Descendant},
		{"swapped, snapshot deleted", aside + "orphan old photos", "first", "photos", Untraceable},
		{"restored, snapshot deleted", aside + "restore old photos", "first", "photos", Descendant},
		{"clone of another share", aside + "create other; clone other photos", "first", "old", Same},
		{"fork of another share", "create other; " + aside + "fork other photos", "first", "old", Same},
		{"restore of another share", aside + "create other; restore other photos", "first", "old", Same},
		{"two shares trade names", "create docs; add second docs tank; " + aside + "mv docs photos; mv old docs", "first", "docs", Same},

		{"run between the renames", seen + "clone old photos", "first", "photos", Descendant},
		{"renamed and still in use", seen + "write old; clone old photos", "first", "old", Same},
		{"copy precedes the rename", "clone photos new; " + seen + "write old; mv new photos", "first", "photos", Descendant},
		{"renamed twice", seen + "mv old older; run first; clone older photos", "first", "photos", Descendant},

		{"swap of a namesake", aside + namesake + "clone aside photos", "first", "old", Same},
		{"swap of a deleted namesake", aside + namesake + "clone aside photos; rm aside", "first", "old", Same},
		{"the namesake follows it", aside + namesake + "clone aside photos", "second", "photos", Descendant},
		{"rollback of a namesake in the same place", aside + rollback, "first", "old", Same},
		{"the namesake follows its rollback", aside + rollback + "; run first", "second", "photos", Descendant},
		{"untraceable, name given up", seen + namesake + "orphan aside photos", "first", "old", Same},
		{"untraceable, name taken over", seen + namesake + "orphan aside photos", "second", "photos", Untraceable},
		{"untraceable, two claims", "rm photos; " + namesake + "orphan aside photos", "second", "photos", Undecided},
		{"the other claim", "rm photos; " + namesake + "orphan aside photos", "first", "photos", Undecided},
		{"one claim given up", "rm photos; give-up first; " + namesake + "orphan aside photos", "second", "photos", Untraceable},
		{"clone with its own replica", aside + "clone old photos; add second photos tank", "first", "old", Same},
		{"clone with another place", aside + "clone old photos; add second photos usb", "first", "photos", Descendant},
		{"swap of such a clone", aside + "clone old photos; add second photos tank; run first; mv photos aside; clone aside photos", "first", "old", Same},

		{"part rebuilt", withPart + "rm photos/raw; create photos/raw", "part", "photos/raw", Rebuilt},
		{"whole tree recreated", withPart + "rm photos/raw; rm photos; create photos; create photos/raw", "part", "photos/raw", Unrelated},
		{"part goes with a swap", withPart + seen + "run part; write old/raw; clone old photos; clone old/raw photos/raw", "part", "photos/raw", Descendant},
		{"part stays with its share", withPart + seen + "run part; write old; clone old photos; clone old/raw photos/raw", "part", "old/raw", Same},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := newAppliance(t)
			a.play("add first photos tank; " + c.script)
			got, err := a.find(a.task(c.task))
			if IsGone(err) {
				got.Relation = Gone
			} else {
				a.check(err)
			}
			if got.Subvolume.Name != c.want || got.Relation != c.relation {
				t.Errorf("got %q with relation %d, want %q with %d", got.Subvolume.Name, got.Relation, c.want, c.relation)
			}
		})
	}
}

func TestFind_RefusesANamesakeUnderThePoolsPath(t *testing.T) {
	a := newAppliance(t)
	outside := state.Task{Name: "first", Share: "photos", ShareUUID: a.subvolume("photos").UUID, Elsewhere: true}
	a.play("mv photos old; clone old photos; rm old")
	if _, err := a.find(outside); !errors.Is(err, runs.ErrNamesake) {
		t.Errorf("got %v, want ErrNamesake", err)
	}
}

func TestBind_MovesAllTasksAndKeepsTheID(t *testing.T) {
	a := newAppliance(t)
	id := a.subvolume("photos").UUID
	a.play("add slow photos usb; add fast photos tank")
	outdated := a.task("slow")
	a.play("mv photos one; orphan one photos; run fast")
	lineage := a.subvolume("photos").UUID
	a.play("mv photos two; clone two photos; run fast; mv photos pictures; run fast; add late pictures cloud")
	for _, name := range []string{"slow", "fast", "late"} {
		got := a.task(name)
		if got.ShareUUID != a.subvolume("pictures").UUID || got.Share != "pictures" || Lineage(got) != lineage || a.record(name).ID != id {
			t.Errorf("task %+v has the record %+v", got, a.record(name))
		}
	}
	if found, err := a.find(outdated); err != nil || found.Subvolume.Name != "pictures" {
		t.Errorf("a task that was read earlier finds %q, %v", found.Subvolume.Name, err)
	}
}

func TestBind_ConsentMovesOneTaskToANewShare(t *testing.T) {
	a := newAppliance(t)
	a.play("add first photos tank; add second photos usb; rm photos; create photos; run first")
	if a.record("first").ID == a.record("second").ID || a.task("second").ShareUUID == a.subvolume("photos").UUID {
		t.Errorf("the records are %+v and %+v", a.record("first"), a.record("second"))
	}
}
