package step

import (
	"testing"

	"btrmesh/internal/hint"
)

func TestSteps_AreWholeCommands(t *testing.T) {
	for want, s := range map[string]hint.Hint{
		"sudo btrmesh recover":                                 RecoverFrom(""),
		"sudo btrmesh recover docs --from '/mnt/my disk'":      RecoverFrom("/mnt/my disk", "docs"),
		"sudo btrmesh rollback ./-x '$(id)' --undo":            UndoRollback("-x", "$(id)"),
		"sudo btrmesh rollback --before-alarm":                 RollBackAlarm(),
		"sudo btrmesh handover --all --to b --for-good  # why": Leave("b").Remark("why"),
		"on b: sudo btrmesh failover docs --from a --undo":     UndoFailover("a", "docs").On("b"),
		"then, on a: sudo btrmesh failback --all --from b":     FailBack("b").On("a").Intro("then,"),
		"then: sudo btrmesh failback --all --from b":           FailBack("b").Intro("then,"),
	} {
		if got := s.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
