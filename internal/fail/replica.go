package fail

import (
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
)

// SnapshotModified reports that the newest snapshot changed after it was received.
func SnapshotModified(replica, snapshot, reason string, fix hint.List) *problem.Error {
	return problem.Fail(problem.CodeReplicaDamaged,
		"replica", replica, "snapshot", snapshot, "why", reason).Hint(fix...)
}

// ReplicaDiffers reports the differences that a verification found and the disks at fault.
func ReplicaDiffers(replica, source, snapshot, count string, found []string, fault []phrase.Text, hints hint.List) *problem.Error {
	return problem.Fail(problem.CodeReplicaDamaged,
		"replica", replica, "source", source, "snapshot", snapshot, "count", count, "found", found, "fault", fault).Hint(hints...)
}

// ReplicaRelayed reports that a task relays a replica that was to be deleted.
func ReplicaRelayed(replica, target, task string) *problem.Error {
	return problem.Fail(problem.CodeReplicaNeeded, "replica", replica, "onward", target, "task", task)
}

// ReplicaIsParent reports that a promoted share needs a replica for an incremental failback.
func ReplicaIsParent(replica, share, source string) *problem.Error {
	return problem.Fail(problem.CodeReplicaNeeded, "replica", replica, "promoted", share, "home", source)
}

// SourceUnreachable reports that a source cannot confirm that it has stopped writing a replica.
func SourceUnreachable(replica, source string) *problem.Error {
	return problem.Fail(problem.CodeReplicaNeeded, "replica", replica, "silent", source)
}

// ReplicaInUse reports that a task writes a replica that was to be deleted.
func ReplicaInUse(replica, source, task string) *problem.Error {
	return problem.Fail(problem.CodeReplicaNeeded, "replica", replica, "source", source, "task", task)
}

// ReplicaNotFound reports an unknown replica. near is a similar name, if any.
func ReplicaNotFound(replica, near string) *problem.Error {
	return problem.Fail(problem.CodeReplicaNotFound, "replica", replica, "near", near)
}

// AlreadyPromoted reports a second promotion of a replica.
func AlreadyPromoted(replica string, since time.Time, share string) *problem.Error {
	return problem.Fail(problem.CodeReplicaPromoted, "replica", replica, "since", since, "share", share)
}
