package pools

import (
	"math"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/sendstream"
	"btrmesh/stream/wire"
)

func TestRoom_StreamLimit(t *testing.T) {
	pool := btrfs.Space{Total: 1000, Free: 500}
	for name, c := range map[string]struct {
		room  Room
		limit int64
		code  wire.RefusalCode // when the stream exceeds the limit
	}{
		"above the reserve":        {Room{Space: pool}, 450, wire.NoSpace},
		"of the quota":             {Room{Space: pool, Quota: 200, Used: 80}, 120, wire.QuotaExceeded},
		"of the quota, resumed":    {Room{Space: pool, Quota: 200, Used: 80, Here: 100}, 20, wire.QuotaExceeded},
		"of the space, resumed":    {Room{Space: pool, Here: 100}, 450, wire.NoSpace},
		"less than the quota":      {Room{Space: pool, Quota: 10_000}, 450, wire.NoSpace},
		"nothing is left":          {Room{Space: btrfs.Space{Total: 1000}}, 1, wire.NoSpace},
		"nothing is left of quota": {Room{Space: pool, Quota: 10, Used: 11}, 1, wire.QuotaExceeded},
		"an enormous pool":         {Room{Space: btrfs.Space{Free: math.MaxUint64}}, math.MaxInt64, wire.NoSpace},
	} {
		if got := c.room.Most(); got != c.limit {
			t.Errorf("%s: %d bytes, want %d", name, got, c.limit)
		}
		if got := c.room.Exceeded(sendstream.ErrTooMuch); got.Code != c.code {
			t.Errorf("%s: %v, want %v", name, got, c.code)
		}
		if got := c.room.Exceeded(errReserve); got.Code != wire.NoSpace {
			t.Errorf("%s, when others have filled the pool: %v", name, got)
		}
	}
}

func TestRoom_ResumeNeedsOnlyRemainder(t *testing.T) {
	pool := btrfs.Space{Total: 1000, Free: 200}
	if refusal := (Room{Space: pool, Here: 600}).Refuse(700); refusal != nil {
		t.Errorf("refused: %v", refusal)
	}
	if refusal := (Room{Space: pool}).Refuse(700); refusal == nil {
		t.Error("the same stream was accepted without a resume")
	}
	if refusal := (Room{Space: pool, Quota: 650, Here: 600}).Refuse(700); refusal == nil || refusal.Code != wire.QuotaExceeded {
		t.Errorf("beyond the quota: %v", refusal)
	}
}

func TestRoom_RefusalReportsUsage(t *testing.T) {
	pool := btrfs.Space{Total: 1000, Free: 200}
	if refusal := (Room{Space: pool, Used: 100, All: 700}).Refuse(700); refusal.Args["replicas"] != "700 B" || refusal.Args["own"] != "100 B" {
		t.Errorf("args = %v", refusal.Args)
	}
	if refusal := (Room{Space: pool}).Refuse(700); refusal.Args["replicas"] != "" {
		t.Errorf("args = %v, want no usage", refusal.Args)
	}
}
