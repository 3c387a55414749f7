package control

// Error codes, the stable names of what can go wrong; scripts match on them.
const (
	CodeUsage             = "usage"
	CodeUnknownCommand    = "unknown_command"
	CodeUnknownFlag       = "unknown_flag"
	CodeAmbiguous         = "ambiguous"
	CodeBadName           = "bad_name"
	CodeBadFrequency      = "bad_frequency"
	CodeFrequencyTooSmall = "frequency_too_small"
	CodeNoTaskDelete      = "no_task_delete"
	CodeSelfTarget        = "self_target"
	CodeBadAddress        = "bad_address"
	CodeNeedsYes          = "needs_yes"
	CodeNotConfirmed      = "not_confirmed"

	CodeDaemonUnreachable = "daemon_unreachable"
	CodeSocketDenied      = "socket_denied"
	CodeReadOnlyUser      = "read_only_user"
	CodeTimeout           = "timeout"
	CodeInterrupted       = "interrupted"
	CodeNoSuchRequest     = "no_such_request"
	CodeInternal          = "internal"

	CodeShareNotFound     = "share_not_found"
	CodeApplianceNotFound = "appliance_not_found"
	CodePoolNotFound      = "pool_not_found"
	CodeTaskNotFound      = "task_not_found"
	CodeReplicaNotFound   = "replica_not_found"
	CodeSnapshotNotFound  = "snapshot_not_found"
	CodeInviteNotFound    = "invite_not_found"
	CodeRunNotFound       = "run_not_found"

	CodeNotASubvolume    = "not_a_subvolume"
	CodeNotBtrfs         = "not_btrfs"
	CodePoolAbsent       = "pool_absent"
	CodeShareExists      = "share_exists"
	CodeTaskExists       = "task_exists"
	CodeTaskDisabled     = "task_disabled"
	CodeOperationRunning = "operation_running"
	CodeNotRunning       = "not_running"
	CodeServiceOff       = "service_off"
	CodeProtocolMismatch = "protocol_mismatch"
	CodeReplicaModified  = "replica_modified"
	CodeReplicaPromoted  = "replica_promoted"
	CodeReplicaNeeded    = "replica_needed"
	CodeReplicaDamaged   = "replica_damaged"
	CodeNotPromoted      = "not_promoted"
	CodeShareHandedOver  = "share_handed_over"
	CodeNotHandedOver    = "not_handed_over"
	CodeShareInUse       = "share_in_use"
	CodeHookFailed       = "hook_failed"

	CodeNotGranted       = "not_granted"
	CodeQuotaExceeded    = "quota_exceeded"
	CodeNoSpace          = "no_space"
	CodeNoCommonSnapshot = "no_common_snapshot"
	CodeRunFailed        = "run_failed"
	CodeRunCancelled     = "run_cancelled"
	CodeRunPaused        = "run_paused"
	CodeSwapFile         = "swap_file"
	CodePathTooLong      = "path_too_long"
	CodeBadWindow        = "bad_window"
	CodeBadRate          = "bad_rate"
	CodeBadLanes         = "bad_lanes"

	CodeInviteExpired   = "invite_expired"
	CodeInviteUsed      = "invite_used"
	CodeInviteMismatch  = "invite_mismatch"
	CodeInviteRefused   = "invite_refused"
	CodeOtherMesh       = "other_mesh"
	CodeNameTaken       = "name_taken"
	CodePeerUnreachable = "peer_unreachable"
	CodeConnectionLost  = "connection_lost"
	CodePeerRemoved     = "peer_removed"
	CodeClonedIdentity  = "cloned_identity"
	CodeRemovalHeld     = "removal_held" // reserved; held removals are reported in Status.Held
	CodeNotAdmitted     = "not_admitted"
	CodeAddressNotFound = "address_not_found"

	CodeDiscoverFailed = "discover_failed"

	CodePortTaken    = "port_taken"
	CodeSecondDaemon = "second_daemon"
	CodeStateFull    = "state_full"
	CodeForeignState = "foreign_state"
	CodeStateDamaged = "state_damaged"
	CodeStateExists  = "state_exists"
	CodeBadBackup    = "bad_backup"
	CodeConfigured   = "already_configured"
	CodeWideModes    = "wide_modes"

	CodeWebOff      = "web_off"
	CodeWebPassword = "web_password_needed"
)

// Exit codes of the command line. An API error carries the one the command
// ends with.
const (
	ExitOK          = 0
	ExitFailure     = 1
	ExitUsage       = 2
	ExitNoDaemon    = 3
	ExitNotAllowed  = 4
	ExitNotFound    = 5
	ExitConflict    = 6
	ExitUnreachable = 7
	ExitTransfer    = 8
	ExitDegraded    = 10
	ExitCritical    = 11
	ExitFaulty      = 12
	ExitTimeout     = 124
	ExitInterrupted = 130
)
