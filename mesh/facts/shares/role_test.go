package shares

import (
	"errors"
	"testing"
	"time"

	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/state"
)

var began = time.Unix(1000, 0).UTC()

func TestApply_GivesTheShareItsRole(t *testing.T) {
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
			if got := a.record("b").Role; got != c.want {
				t.Errorf("the role is %s, want %s", got, c.want)
			}
			if got := a.record("a"); a.task("a").Phase.InHandover() && got.Handover.Began != began {
				t.Errorf("the record lacks the handover: %+v", got)
			}
		})
	}
}
