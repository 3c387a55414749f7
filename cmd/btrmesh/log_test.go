package main

import (
	"bytes"
	"errors"
	"log/slog"
	"testing"
)

func TestJournalHandler_AddsPriorityOmitsTime(t *testing.T) {
	var b bytes.Buffer
	log := slog.New(newJournalHandler(&b, slog.LevelDebug)).With("task", "vm")
	log.Error("run failed", "err", errors.New("no space"))
	log.Warn("run retried")
	log.WithGroup("run").Info("run ended", "time", 5)
	log.Debug("unchanged")
	want := `<3>msg="run failed" task=vm err="no space"
<4>msg="run retried" task=vm
<6>msg="run ended" task=vm run.time=5
<7>msg=unchanged task=vm
`
	if b.String() != want {
		t.Errorf("journal got\n%swant\n%s", b.String(), want)
	}
}
