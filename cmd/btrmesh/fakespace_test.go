package main

import (
	"context"

	"btrmesh/mesh/control"
)

// registerSpace answers for an appliance with a full pool, a replica on nas-b, and an unplugged disk.
func registerSpace(s *control.Server) {
	const gib = 1 << 30
	control.Handle(s, control.RouteSpace, func(ctx context.Context, _ control.SpaceRequest) ([]control.PoolSpace, error) {
		control.NoteSilence(ctx, control.Silence{Appliance: "nas-c", Reason: "it is offline"})
		old := control.SpaceOption{
			Action: "delete_old", FreesBytes: 20 * gib, Text: "9 snapshots of photos@nas-a before 2026-11-02 00:00",
			Command: "sudo btrmesh snapshot delete photos@nas-a --before 20261102T000000Z",
		}
		share := control.SpaceUse{
			Name: "photos", Kind: "read_only_share", Snapshots: 2, UsedBytes: 90 * gib, HeldBy: []control.SpaceHold{{Reason: "live", Bytes: 90 * gib}},
		}
		replica := control.SpaceUse{
			Name: "photos@nas-a", Kind: "replica", Snapshots: 61, UsedBytes: 110 * gib, Options: []control.SpaceOption{old},
			HeldBy: []control.SpaceHold{{Reason: "newest", Bytes: 90 * gib}, {Reason: "retention", Bytes: 20 * gib}},
		}
		return []control.PoolSpace{{
			Appliance: "nas-a", Self: true, Pool: "tank", SizeBytes: 100 * gib, FreeBytes: 4 * gib, OtherBytes: 6 * gib, MarginBytes: gib,
			Trend: "full", MissingBytes: gib, Uses: []control.SpaceUse{share},
		}, {
			Appliance: "nas-b", Pool: "tank", SizeBytes: 200 * gib, FreeBytes: 88 * gib, OtherBytes: 2 * gib, MarginBytes: gib,
			Trend: "unknown", Uses: []control.SpaceUse{replica},
		}}, nil
	})
	control.Handle(s, control.RoutePurge, func(context.Context, control.Purge) (control.Purged, error) {
		return control.Purged{
			Appliance: "nas-a", Tasks: []string{"photos-nas-b"},
			Losses: []control.PurgeLoss{{Kind: "last_copy", Pool: "tank", Subject: "vm@nas-b", Snapshot: "20261102T000000Z"}},
			Error:  control.Errorf(control.CodePoolAbsent, "the purge leaves out 1 pool.").Fact("pool usb is not mounted"),
		}, nil
	})
}
