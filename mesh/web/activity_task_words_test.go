package web

import (
	"testing"
	"time"

	"btrmesh/mesh/core/control"
)

func TestTaskNote_DoesNotDependOnTheWordsOfTheReason(t *testing.T) {
	l := locale{Now: time.Unix(1e9, 0)}
	next := l.Now.Add(time.Hour)
	for want, task := range map[string]control.Task{
		"3rd in line":                         {Reason: "waits for other runs", QueuePosition: 3},
		"a, b not in line":                    {Reason: "a, b not in line"},
		"Next in 1h":                          {Reason: "next in 1h", ReasonHasNextAt: true, NextAt: next},
		"x; next try in " + l.Span(time.Hour): {Reason: "x", NextAt: next},
	} {
		task.Enabled = true
		if got := l.TaskNote(task); got != want {
			t.Errorf("note = %q, want %q", got, want)
		}
	}
}
