package main

import (
	"cmp"
	"context"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

// registerSpace answers for an appliance with a full pool, a replica on nas-b, and an unplugged disk.
func registerSpace(s *control.Server) {
	registerMeasurements(s)
	control.Handle(s, control.RouteSpace, func(ctx context.Context, req control.SpaceRequest) ([]control.PoolSpace, error) {
		if req.Share != "" {
			live := control.SpaceUse{Name: req.Share, Kind: control.UseShare, UsedBytes: 4 * gib}
			return []control.PoolSpace{{Appliance: "nas-a", Self: true, Pool: "tank", Uses: []control.SpaceUse{live}}, fakeVaultSpace(req.Share)}, nil
		}
		problem.NoteSilence(ctx, problem.Silence{Appliance: "nas-c", Reason: "it is offline"})
		old := control.SpaceOption{
			Action: "delete_old", FreesBytes: 20 * gib, Text: "9 snapshots of photos@nas-a before 2026-11-02 00:00",
			Command: hint.Text("sudo btrmesh snapshot delete photos@nas-a --before 20261102T000000Z"),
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
			Error:  problem.Errorf(problem.CodePoolAbsent, "the purge leaves out 1 pool.").Fact("pool usb is not mounted"),
		}, nil
	})
}

func fakeVaultSpace(share string, held ...control.SpaceHold) control.PoolSpace {
	use := control.SpaceUse{Name: share, Kind: control.UseReplica, Snapshots: 9, UsedBytes: 5 * gib, HeldBy: held}
	return control.PoolSpace{Appliance: "nas-a", Self: true, Pool: "vault/usb", StoredBytes: new(5 * gib), Uses: []control.SpaceUse{use}}
}

// registerMeasurements measures only the share docs.
func registerMeasurements(s *control.Server) {
	control.HandleStream(s, control.RouteSpaceFolders, func(_ context.Context, req control.MeasureFolders, send func(control.FolderSizes) error) error {
		if req.Share != "docs" {
			return problem.Fail(problem.CodeReadOnlyUser)
		}
		part := control.FileSum{Bytes: gib, Files: 1}
		return cmp.Or(send(control.FolderSizes{Total: part}), send(control.FolderSizes{
			Folder: ".", Total: control.FileSum{Bytes: 4 * gib, Files: 8}, MeasuredAt: time.Now(), Direct: part,
			Largest: []control.FolderSize{{Bytes: 3 * gib, Files: 7, Path: "old scans", HasSubfolders: true}},
		}))
	})
	control.Handle(s, control.RouteSpaceVault, func(_ context.Context, req control.MeasureVault) (control.VaultSpace, error) {
		if req.Share != "docs" {
			return control.VaultSpace{}, problem.Errorf(problem.CodeVaultLocked, "vault usb is locked.")
		}
		return control.VaultSpace{Measured: true, PoolSpace: fakeVaultSpace(req.Share, control.SpaceHold{Reason: "newest", Bytes: 3 * gib})}, nil
	})
}
