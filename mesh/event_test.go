package mesh

import (
	"context"
	"slices"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

// eventTypes returns the types of m's events that match req.
func (m *member) eventTypes(req control.EventsRequest) (types []string) {
	m.t.Helper()
	err := m.TellEvents(m.ctx(), req, func(e control.Event) error {
		types = append(types, e.Type)
		return nil
	})
	if err != nil {
		m.t.Error(err)
	}
	return types
}

func TestEvents_ListAndFollow(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		time.Sleep(5 * time.Second)
		b.halt()
		time.Sleep(30 * time.Second)
		got := a.eventTypes(control.EventsRequest{Types: "task,run.succeeded,appliance.offline"})
		if !slices.Equal(got, []string{"task.added", "run.succeeded", "appliance.offline"}) {
			f.t.Errorf("events = %q", got)
		}
		ctx, stop := context.WithCancel(a.ctx())
		defer stop()
		first, kept := false, a.eventTypes(control.EventsRequest{})
		err := a.TellEvents(ctx, control.EventsRequest{
			Follow: true, After: uint64(len(kept)), Types: "appliance.online",
		}, func(e control.Event) error {
			switch {
			case !first: // a follower receives an initial event immediately
				first = true
				b.start()
			case e.Type == "appliance.online":
				if e.Fields["peer"] != "nas-b" || e.Appliance != "nas-a" {
					f.t.Errorf("event = %+v", e)
				}
				stop()
			}
			return nil
		})
		if err == nil || ctx.Err() == nil {
			f.t.Errorf("TellEvents = %v, want cancellation", err)
		}
		time.Sleep(time.Minute)
	})
}

func TestEvents_LateTaskIsReportedOnce(t *testing.T) {
	withPair(t, 60, func(f *cluster, a, b *member, task string) {
		time.Sleep(5 * time.Second)
		b.halt()
		time.Sleep(10 * time.Minute)
		b.start()
		time.Sleep(5 * time.Minute)
		got := a.eventTypes(control.EventsRequest{Types: "task.late,task.on_time"})
		if !slices.Equal(got, []string{"task.late", "task.on_time"}) {
			f.t.Errorf("events = %q", got)
		}
	})
}
