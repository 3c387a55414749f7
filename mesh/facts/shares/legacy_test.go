package shares

import (
	"cmp"
	"errors"
	"reflect"
	"testing"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
	"btrmesh/state/task"
)

var (
	first, second = btrfs.UUID{1}, btrfs.UUID{2}
	home, third   = certs.ID{1}, certs.ID{3}
	began         = time.Unix(1000, 0).UTC()
)

// putReleased stores tasks of the subvolume second as an earlier release does, and names them a, b and so on.
func (a *appliance) putReleased(tasks ...state.Task) {
	for i, t := range tasks {
		t.Name = string(rune('a' + i))
		t.Share = cmp.Or(t.Share, "photos")
		t.ShareUUID = cmp.Or(t.ShareUUID, second)
		a.check(a.store.Update(func(tx *state.Tx) error { return tx.PutTask(t) }))
	}
}

func TestMigrate_ImportsReleasedTasks(t *testing.T) {
	handover := state.Handover{Root: second, Began: began}
	for name, c := range map[string]struct {
		tasks        []state.Task
		promotedFrom certs.ID
		want         state.Share
	}{
		"plain": {tasks: []state.Task{{Enabled: true}}},
		"task added after a swap": {
			tasks: []state.Task{{}, {Lineage: first, Former: [8]btrfs.UUID{first}}},
			want:  state.Share{ID: first, Former: []btrfs.UUID{first}},
		},
		"one task has seen a rename": {
			tasks: []state.Task{{}, {Share: "old", ReplicaName: "photos", PreviousName: "photos", NewestAtRename: 7}},
			want:  state.Share{Name: "old", Renamed: state.Rename{From: "photos", NewestID: 7}},
		},
		"handover without phases": {
			tasks: []state.Task{{Enabled: true, HandedOver: began}, {Enabled: true}},
			want:  state.Share{Role: HandingOver, Handover: handover},
		},
		"handed over": {
			tasks: []state.Task{{Enabled: true}, {Phase: task.HandedOver, HandedOver: began, Handover: second}},
			want:  state.Share{Role: HandedOver, Handover: handover},
		},
		"interrupted takeback": {
			tasks: []state.Task{{Enabled: true, Phase: task.Active, Handover: first}},
			want:  state.Share{Role: TakingBack, Handover: state.Handover{Root: first}},
		},
		"source after a failover": {tasks: []state.Task{{Phase: task.Retired}, {Enabled: true}}, want: state.Share{Role: Superseded}},
		"stand-in": {
			tasks: []state.Task{{StandIn: true, Target: third, Created: began.Add(time.Second)}, {StandIn: true, Target: home, Created: began}},
			want:  state.Share{Home: home},
		},
		"reversed replica": {tasks: []state.Task{{Target: home}}, promotedFrom: home, want: state.Share{Home: home}},
		"home after a failback": {
			tasks: []state.Task{{Target: third, TookOverShare: first}}, promotedFrom: third,
			want: state.Share{TookOver: state.Takeover{From: third, Subvolume: first}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAppliance(t)
			a.putReleased(c.tasks...)
			want := c.want
			want.Version = state.ShareVersion
			want.Subvolume = second
			want.ID = cmp.Or(want.ID, second)
			want.Name = cmp.Or(want.Name, "photos")
			want.Role = cmp.Or(want.Role, Live)
			a.check(Migrate(a.store, map[btrfs.UUID]certs.ID{second: c.promotedFrom}))
			if got := a.record("a"); !reflect.DeepEqual(got, want) {
				t.Errorf("got  %+v\nwant %+v", got, want)
			}
			if got := a.task("a"); got.Lineage != c.tasks[0].Lineage || got.Replica() != "photos" {
				t.Errorf("the task no longer continues its replica: %+v", got)
			}
			_, revision := a.store.ChangedTasks(0)
			a.check(Migrate(a.store, nil))
			if changed, _ := a.store.ChangedTasks(revision); len(changed) > 0 {
				t.Errorf("the next start rewrote %v", changed)
			}
		})
	}
}

func TestMigrate_CompletesAnInterruptedMigration(t *testing.T) {
	a := newAppliance(t)
	a.putReleased(state.Task{ShareUUID: first})
	a.check(Migrate(a.store, nil))
	a.putReleased(a.task("a"), state.Task{HandedOver: began})
	a.check(Migrate(a.store, nil))
	stored, err := state.Read(a.store, (*state.Tx).Shares)
	if err != nil || len(stored) != 2 || stored[1].Role != HandedOver {
		t.Errorf("got %+v, %v", stored, err)
	}
}

func TestMigrate_KeepsTheIDThroughADowngrade(t *testing.T) {
	a := newAppliance(t)
	a.play("add a photos tank; mv photos old; orphan old photos; run a")
	before := a.record("a")
	a.putReleased(state.Task{Phase: task.Retired, Former: [8]btrfs.UUID{before.Subvolume}})
	a.check(Migrate(a.store, nil))
	stored, err := state.Read(a.store, (*state.Tx).Shares)
	if err != nil || len(stored) != 1 || stored[0].ID != before.ID || stored[0].Role != Superseded {
		t.Errorf("got %+v, %v; want one superseded share with the ID %s", stored, err, before.ID)
	}
}

func TestApply_KeepsRoleAndReleasedFieldsInStep(t *testing.T) {
	for name, c := range map[string]struct {
		events []lifecycle.Event
		want   state.Role
	}{
		"disabled":                {[]lifecycle.Event{lifecycle.Disable}, Live},
		"handover begun":          {[]lifecycle.Event{lifecycle.HandOver, lifecycle.Committed}, HandingOver},
		"handed over":             {[]lifecycle.Event{lifecycle.HandOver, lifecycle.CommittedFinal}, HandedOver},
		"takeback during the run": {[]lifecycle.Event{lifecycle.HandOver, lifecycle.TakeBack, lifecycle.CommittedFinal}, TakingBack},
		"archived after handover": {[]lifecycle.Event{lifecycle.HandOver, lifecycle.CommittedFinal, lifecycle.Archive}, Copy},
		"failover":                {[]lifecycle.Event{lifecycle.Promoted, lifecycle.Superseded}, Superseded},
		"disabled after failover": {[]lifecycle.Event{lifecycle.Superseded, lifecycle.Disable}, Copy},
		"disabled after refusal":  {[]lifecycle.Event{lifecycle.Promoted, lifecycle.Disable}, Copy},
		"enabled after failover":  {[]lifecycle.Event{lifecycle.Superseded, lifecycle.Enable}, Live},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAppliance(t)
			a.play("add a photos tank; add b photos usb")
			for _, event := range c.events {
				changed := a.task("a")
				a.check(a.store.Update(func(tx *state.Tx) error {
					_, err := Apply(tx, &changed, event, began)
					return errors.Join(err, tx.PutTask(changed))
				}))
			}
			a.check(Migrate(a.store, nil)) // a restart
			if got := a.record("b").Role; got != c.want {
				t.Errorf("the role is %s, want %s", got, c.want)
			}
			if got := a.task("a"); got.HandedOver.IsZero() == got.Phase.InHandover() {
				t.Errorf("an earlier release would misread %+v", got)
			}
		})
	}
}
