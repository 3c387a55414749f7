package apiview

import (
	"errors"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/replication/backfill"
)

// HistoryMove says what is left of the history that a drain moves between two appliances, or why it cannot move. The text
// is empty if the move is not at that stage.
func (svc *Service) HistoryMove(m policy.Move, from, to string) (phrase.Text, hint.Hint) {
	switch m.Obstacle {
	case policy.HolderAway:
		return phrase.Sprintf("%s or its pool is offline; the move continues when it is back", from), hint.Hint{}
	case policy.NoPool:
		return "no task sends the share to another appliance or disk, and a vault takes no earlier snapshots", hint.Hint{}
	case policy.NoTask:
		return phrase.Sprintf("no task copies it any more; restore it if it is deleted and protect it again, or give it up by removing %s", from),
			hint.ApplianceRemove.For(from).Switch("--dry-run").Remark("shows what is lost")
	case policy.BackfillEnded:
		return backfillObstacle(m, from, to)
	case policy.NoObstacle:
	}
	var left phrase.Text
	switch {
	case m.State != policy.CopyingHistory:
		return "", hint.Hint{}
	case m.History.Snapshots > 0:
		left = phrase.Sprintf("%s left to copy to %s", quantity.Count(int64(m.History.Snapshots), "snapshot"), to)
	case m.History.Bins > 0:
		left = phrase.Sprintf("the deleted files of %s left to copy to %s", quantity.Count(int64(m.History.Bins), "day"), to)
	default:
		left = phrase.Sprintf("waiting to copy its earlier snapshots to %s", to)
	}
	if errors.Is(m.History.Err, backfill.ErrPaused) {
		left = phrase.Sprintf("%s, once %s may send again", left, m.Task)
	}
	return left, hint.Hint{}
}

func backfillObstacle(m policy.Move, from, to string) (phrase.Text, hint.Hint) {
	leftOut, isPartial := errors.AsType[*backfill.LeftOutError](m.History.Err)
	switch {
	case isPartial && leftOut.Unwanted > 0:
		unwanted := quantity.Count(int64(leftOut.Unwanted), "snapshot")
		return phrase.Sprintf("%s keeps a shorter history, which would delete %s", to, unwanted),
			hint.TaskEdit.For(m.Task).With("--keep-target", m.OldKeep).Remark("the retention on " + from)
	case isPartial:
		return phrase.Sprintf("%s has no intact copy of %s; the others have moved", from, quantity.Count(int64(leftOut.Damaged), "snapshot")),
			hint.Hint{}
	case errors.Is(m.History.Err, backfill.ErrOldRelease):
		return phrase.Sprintf("%s runs a release that takes no earlier snapshots; the move continues after its upgrade", to), hint.Hint{}
	}
	return phrase.Sprintf("%s; the move is tried again", problem.AsError(m.History.Err).Msg.Clause()), hint.Hint{}
}
