package pools

import (
	"context"
	"log/slog"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
)

type claimable struct{ Opened }

func (claimable) MountID() uint64    { return 1 }
func (claimable) ReadOnly() bool     { return false }
func (claimable) Claim(string) error { return nil }
func (claimable) LayBy()             {}
func (claimable) Close() error       { return nil }

// replicaMethods can be embedded, whereas a field called Replicas would hide the method.
type replicaMethods = Replicas

type noReplicas struct{ replicaMethods }

func (noReplicas) Sweep(context.Context) ([]string, error) { return nil, nil }

// A later clean-up would run beside the recovery for which the pool was claimed.
func TestClaim_CleansUpBeforeItReturns(t *testing.T) {
	fake := btrfstest.NewFake("tank")
	set := New([]Place{{Name: "tank", Path: "/tank"}}, slog.New(slog.DiscardHandler))
	set.Me = "me"
	set.Mounts.Probe = func(string) {}
	set.See = func([]Place) ([]btrfs.Mount, error) {
		return []btrfs.Mount{{Path: "/tank", UUID: fake.UUID(), ID: 1}}, nil
	}
	set.Open = func(Place) (*Pool, error) {
		return &Pool{Name: "tank", UUID: fake.UUID(), Shares: fake, Snapshots: fake, Replicas: noReplicas{}, Opened: claimable{}}, nil
	}
	cleanUps := 0
	set.Ready = func(context.Context, *Pool) { cleanUps++ }
	set.Decide()

	if _, err := set.Claim(t.Context(), set.Of(fake.UUID(), "tank"), false); err != nil {
		t.Fatal(err)
	}
	if cleanUps != 1 {
		t.Errorf("the pool was cleaned up %d times, want once", cleanUps)
	}
}
