package warncode

// Codes of the warnings about tasks, policies and copies.
var (
	TaskLate               = declare("task.late", "the task has not run in time", Degraded, Critical)
	TaskFailed             = declare("task.failed", "the last run failed", Degraded)
	BacklogIncomplete      = declare("backlog.incomplete", "not all unsent snapshots can be kept", Degraded)
	PolicySurplus          = declare("policy.surplus", "a share has a copy that its policy no longer needs", Note)
	PolicyUntrusted        = declare("policy.untrusted", "a policy could use an appliance that is not trusted yet", Degraded, Note)
	ReplicaMissing         = declare("replica.missing", "a copy has disappeared from its place", Degraded)
	ReplicaDamaged         = declare("replica.damaged", "a copy is unreadable, or differs from its share", Critical)
	ReplicaIncomplete      = declare("replica.incomplete", "no task sends a nested subvolume to that place", Degraded, Note)
	ReplicaUnverified      = declare("replica.unverified", "a copy has not been verified as its settings require", Note)
	ReplicaSnapshotAltered = declare("replica.snapshot_spoilt", "an older snapshot of a replica has changed", Note)
	RestoreTestFailed      = declare("restore.test_failed", "a copy failed the test restore of a file", Degraded)
	RecoveryTestFailed     = declare("recovery.test_failed", "a place failed the test of a recovery", Degraded)
	KeysExposed            = declare("keys.exposed", "unencrypted copies include the keys of this appliance", Degraded)
)

// These codes are composed from the state that they report.
var _ = []string{
	declare("replica.modified", "a replica was made writable or changed", Critical, Degraded),
	declare("replica.no_space", "this appliance refuses a copy, because the pool is full", Degraded),
	declare("replica.quota_exceeded", "this appliance refuses a copy, because its quota is used up", Degraded),
	declare("replica.not_granted", "this appliance refuses a copy, because the source has no grant", Degraded),
	declare("replica.pool_not_found", "this appliance refuses a copy, because the pool is missing", Degraded),
}
