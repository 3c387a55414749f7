package step

import "testing"

func TestStep_String(t *testing.T) {
	for want, s := range map[string]Step{
		"sudo btrmesh recover": Recover().With(Pool, "").Switch(Yes, false),
		"sudo btrmesh recover docs --from '/mnt/my disk' --pool tank --yes": RecoverFrom("/mnt/my disk", "docs").With(Pool, "tank").Switch(Yes, true),
		"sudo btrmesh rollback ./-x '$(id)' --undo":                         UndoRollback("-x", "$(id)"),
		"sudo btrmesh rollback --before-alarm":                              RollBackAlarm(),
		"sudo btrmesh handover --all --to b --for-good  # why":              Leave("b").Remark("why"),
		"on b: sudo btrmesh failover docs --from a --undo":                  UndoFailover("a", "docs").On("b"),
		"then, on a: sudo btrmesh failback --all --from b":                  FailBack("b").On("a").Intro("then,"),
		"then: sudo btrmesh failback --all --from b":                        FailBack("b").Intro("then,"),
		"on a: btrmesh status":                                              Command("btrmesh status").On("a"),
	} {
		if got := s.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
