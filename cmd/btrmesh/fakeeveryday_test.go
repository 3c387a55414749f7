package main

import (
	"context"
	"slices"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

func registerEveryday(s *control.Server) {
	control.Handle(s, control.RouteProtect, func(_ context.Context, r control.Protect) (control.Protected, error) {
		p := control.Policy{
			Name: "everything", Shares: r.Names, To: r.To, Copies: 1,
			Selected:     []control.PolicyShare{{Share: "photos"}, {Share: "photos/raw", PartOf: "photos"}},
			TaskSettings: r.Set.Apply(control.TaskSettings{EverySeconds: 300, KeepSource: 2, KeepTarget: "last=24"}),
		}
		placed := []control.Placement{{Share: "photos", Target: "nas-b:tank", EstimateBytes: 1 << 20, Reason: "most room"}}
		change := control.PolicyChange{Policy: p, Placed: placed, Plan: r.Would("add policy everything")}
		return control.Protected{PolicyChange: change, Created: true}, nil
	})
	control.HandleStream(s, control.RouteSync, func(_ context.Context, r control.SyncShares, send func(control.Sync) error) error {
		result := control.Sync{Tasks: 2, EndedTasks: 2, Done: !r.DryRun, Copies: []control.SyncCopy{
			{Share: "photos", Place: "nas-b:tank", Bytes: 2048}, {Share: "vm", Place: "nas-b:tank"},
		}}
		if slices.Contains(r.Shares, "offline") {
			result.Error = problem.Errorf(problem.CodeSyncIncomplete, "not everything was copied.").Fact("vm → nas-c:vault: offline")
		}
		return send(result)
	})
}
