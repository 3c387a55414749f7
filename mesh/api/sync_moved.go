package api

import (
	"cmp"

	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
)

// explainMove returns the error for a local task whose share is part of one of the moves, or nil.
func (a *API) explainMove(code string, moves []sharetree.Move, task string) *problem.Error {
	for _, m := range moves {
		if m.From.Appliance != a.Me || m.Stage == sharetree.LiveTwice || !m.Includes(task) {
			continue
		}
		target := a.Peers.NameOf(m.Target)
		e := problem.Errorf(code, "the share was handed over to %s.", target)
		if m.Stage == sharetree.TakenOver {
			e = problem.Errorf(code, "%s has taken the share over in a failover. Keep clients away from it here.", target)
		}
		e.Hints = a.svc.View.Adviser.ForMove(m, seq.Filter(moves, m.GoesWith)...)
		return e
	}
	return nil
}

// adviseOnMoved gives the copies that failed because of a failover the cause and the hints of status.
func (a *API) adviseOnMoved(copies []control.SyncCopy) {
	moves := sharetree.Of(a.svc.Inventory.Current()).Moves()
	takenOver := seq.Filter(moves, func(m sharetree.Move) bool { return m.Stage == sharetree.TakenOver })
	for i, c := range copies {
		if c.Error != nil {
			copies[i].Error = cmp.Or(a.explainMove(c.Error.Code, takenOver, c.Task), c.Error)
		}
	}
}

// explainStopped replaces the advice to enable tasks if they have stopped because their share has moved.
func (a *API) explainStopped(err error, selected []state.Task) error {
	e := problem.AsError(err)
	if e.Code != problem.CodeTaskDisabled {
		return err
	}
	moves := sharetree.Of(a.svc.Inventory.Current()).Moves()
	for _, t := range selected {
		if moved := a.explainMove(e.Code, moves, t.Name); moved != nil {
			e.Hints = moved.Hints
			return e.Fact("%s: %s", t.Share, moved.Msg)
		}
	}
	return err
}
