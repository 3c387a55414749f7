package main

import (
	"context"

	"btrmesh/internal/hint"
	"btrmesh/mesh/core/control"
)

// registerMoves answers the operations on whole shares. Each has work to do for photos.
func registerMoves(s *control.Server) {
	handleMove(s, control.RouteRollback, control.KindRollback)
	handleMove(s, control.RouteFailover, control.KindFailover)
	handleMove(s, control.RouteUndoFailover, control.KindUndo)
	handleMove(s, control.RouteFailback, control.KindFailback)
	handleMove(s, control.RouteHandOverShares, control.KindHandover)
}

func handleMove[Req any](s *control.Server, route control.Route[Req, control.ShareOperation], kind string) {
	control.HandleStream(s, route, func(_ context.Context, _ Req, send func(control.ShareOperation) error) error {
		return send(control.ShareOperation{
			Kind: kind, EndedAt: sampleTime,
			Peer: "nas-b",
			Shares: []control.ShareChange{{
				Share: "photos", Pool: "tank", Snapshot: "20261123T100000Z", TakenAt: sampleTime, Warnings: hint.Texts("a client has it open"),
			}},
		})
	})
}
