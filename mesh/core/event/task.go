package event

import (
	"fmt"
	"log/slog"
	"time"

	"btrmesh/btrfs"
	"btrmesh/state"
)

// TaskAdded returns a task.added event.
func TaskAdded(task, share, target, pool string, every int64) Event {
	return newEvent(slog.LevelInfo, "task.added", "task added",
		"task", task, "share", share, "target", target, "pool", pool, "every", every)
}

// RestoreRequested returns a task.added event.
func RestoreRequested(task string, snapshot btrfs.UUID) Event {
	return newEvent(slog.LevelInfo, "task.added", "the source requested a snapshot for a restore",
		"task", task, "snapshot", snapshot)
}

// TaskEdited returns a task.edited event.
func TaskEdited(task string, changes int) Event {
	return newEvent(slog.LevelInfo, "task.edited", "task edited", "task", task, "changes", changes)
}

// RetentionInherited returns a task.edited event.
func RetentionInherited(task, was, is string) Event {
	return newEvent(slog.LevelInfo, "task.edited", "the task inherits the retention of its replica", "task", task, "was", was, "is", is)
}

// ShareRenamed returns a task.edited event.
func ShareRenamed(task, was, is string) Event {
	return newEvent(slog.LevelInfo, "task.edited", "the share was renamed", "task", task, "was", was, "is", is)
}

// TaskRebound returns a task.rebound event.
func TaskRebound(task string, was, is btrfs.UUID) Event {
	return newEvent(slog.LevelInfo, "task.rebound", "the share is a different subvolume now",
		"task", task, "was", was, "is", is)
}

// TaskRetired returns a task.disabled event.
func TaskRetired(task string) Event {
	return newEvent(slog.LevelInfo, "task.disabled", "task disabled because the share has moved to its target",
		"task", task)
}

// HookFailed returns a hook.failed event.
func HookFailed(task string, err error) Event {
	return newEvent(slog.LevelError, "hook.failed", "hook failed", "task", task, "err", err)
}

// RunStarted returns a run.started event.
func RunStarted(kind state.Kind, snapshot string) Event {
	return newEvent(slog.LevelInfo, "run.started", "run started", "kind", kind, "snapshot", snapshot)
}

// RunSucceeded returns a run.succeeded event.
func RunSucceeded(kind state.Kind, snapshot string, bytes int64, took time.Duration) Event {
	return newEvent(slog.LevelInfo, "run.succeeded", "run succeeded",
		"kind", kind, "snapshot", snapshot, "bytes", bytes, "took", took)
}

// RunFailed returns a run.failed event.
func RunFailed(from state.RunState, code, reason string, took time.Duration) Event {
	return newEvent(slog.LevelWarn, "run.failed", "run failed", "from", from, "code", code, "err", reason, "took", took)
}

// RunRefused returns a run.refused event.
func RunRefused(code fmt.Stringer, text string) Event {
	return newEvent(slog.LevelInfo, "run.refused", "run refused", "code", code, "text", text)
}

// RunRestarted returns a run.restarted event.
func RunRestarted(task string, run uint64, snapshot string) Event {
	return newEvent(slog.LevelWarn, "run.restarted", "checkpoint discarded because the send stream has changed; sending from the beginning",
		"task", task, "run", run, "snapshot", snapshot)
}

// RunStopped returns a run.cancelled or run.paused event.
func RunStopped(end state.RunState, reason string) Event {
	return newEvent(slog.LevelInfo, "run."+end.String(), "run ended early", "why", reason)
}

// TaskSwitched returns a task.enabled or task.disabled event.
func TaskSwitched(task string, enabled bool) Event {
	word := "disabled"
	if enabled {
		word = "enabled"
	}
	return newEvent(slog.LevelInfo, "task."+word, "task "+word, "task", task, "enabled", enabled)
}

// ServiceSwitched returns a service.on or service.off event.
func ServiceSwitched(on bool) Event {
	word := "off"
	if on {
		word = "on"
	}
	return newEvent(slog.LevelInfo, "service."+word, "replication service switched "+word, "on", on)
}

// ConditionBegan returns the event for a new warning. Its type is the warning's code.
func ConditionBegan(code, subject, text string) Event {
	return newEvent(slog.LevelWarn, code, "warning raised", "subject", subject, "what", text)
}

// ConditionEnded returns the event for the end of a warning.
func ConditionEnded(eventType, subject string) Event {
	return newEvent(slog.LevelInfo, eventType, "warning cleared", "subject", subject)
}

// TaskRenamed returns a task.renamed event.
func TaskRenamed(from, to string) Event {
	return newEvent(slog.LevelInfo, "task.renamed", "task renamed", "task", to, "was", from)
}
