package monitor

import (
	"context"
	"slices"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

// eventTypes returns the types of m's events that match req.
func eventTypes(m *meshtest.Member, req control.EventsRequest) (types []string) {
	m.T.Helper()
	err := m.TellEvents(m.Ctx(), req, func(e control.Event) error {
		types = append(types, e.Type)
		return nil
	})
	if err != nil {
		m.T.Error(err)
	}
	return types
}

//test:race
func TestEvents_ListAndFollow(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		time.Sleep(5 * time.Second)
		b.Halt()
		time.Sleep(30 * time.Second)
		got := eventTypes(a, control.EventsRequest{Types: "task,run.succeeded,appliance.offline"})
		if !slices.Equal(got, []string{"task.added", "run.succeeded", "appliance.offline"}) {
			f.T.Errorf("events = %q", got)
		}
		ctx, stop := context.WithCancel(a.Ctx())
		defer stop()
		first, kept := false, eventTypes(a, control.EventsRequest{})
		err := a.TellEvents(ctx, control.EventsRequest{
			Follow: true, After: uint64(len(kept)), Types: "appliance.online",
		}, func(e control.Event) error {
			switch {
			case !first: // a follower receives an initial event immediately
				first = true
				b.Start()
			case e.Type == "appliance.online":
				if e.Fields["peer"] != "nas-b" || e.Appliance != "nas-a" {
					f.T.Errorf("event = %+v", e)
				}
				stop()
			}
			return nil
		})
		if err == nil || ctx.Err() == nil {
			f.T.Errorf("TellEvents = %v, want cancellation", err)
		}
		time.Sleep(time.Minute)
	})
}

func TestEvents_LateTaskIsReportedOnce(t *testing.T) {
	meshtest.WithPair(t, 60, func(f *meshtest.Cluster, a, b *meshtest.Member, task string) {
		time.Sleep(5 * time.Second)
		b.Halt()
		time.Sleep(10 * time.Minute)
		b.Start()
		time.Sleep(5 * time.Minute)
		got := eventTypes(a, control.EventsRequest{Types: "task.late,task.on_time"})
		if !slices.Equal(got, []string{"task.late", "task.on_time"}) {
			f.T.Errorf("events = %q", got)
		}
	})
}
