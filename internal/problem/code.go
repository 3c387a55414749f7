package problem

// Error codes are stable, so scripts may match on them. The comments appear in docs/reference/api.md.
const (
	CodeUsage             = "usage"               // the command line or request is invalid
	CodeUnknownCommand    = "unknown_command"     // the command does not exist
	CodeUnknownFlag       = "unknown_flag"        // the command has no such flag
	CodeAmbiguous         = "ambiguous"           // a name matches several objects
	CodeBadName           = "bad_name"            // a name is too long or has invalid characters
	CodeBadFrequency      = "bad_frequency"       // the interval cannot be parsed
	CodeFrequencyTooSmall = "frequency_too_small" // the interval is below 60 seconds
	CodeNoTaskDelete      = "no_task_delete"      // tasks can be disabled but not deleted
	CodeSelfTarget        = "self_target"         // the target is the share's own pool or appliance
	CodeBadAddress        = "bad_address"         // the address cannot be parsed
	CodeNeedsYes          = "needs_yes"           // confirmation requires a terminal or --yes
	CodeNotConfirmed      = "not_confirmed"       // the typed confirmation did not match

	CodeDaemonUnreachable = "daemon_unreachable" // the daemon is not running or closed the connection
	CodeSocketDenied      = "socket_denied"      // the user may not use the control socket
	CodeReadOnlyUser      = "read_only_user"     // the request requires the admin role
	CodeTimeout           = "timeout"            // the daemon did not answer in time
	CodeInterrupted       = "interrupted"        // a signal or shutdown stopped the operation
	CodeNoSuchRequest     = "no_such_request"    // the daemon has no such route
	CodeInternal          = "internal"           // an unexpected error occurred

	CodeShareNotFound     = "share_not_found"     // the share does not exist
	CodeApplianceNotFound = "appliance_not_found" // the appliance does not exist
	CodePoolNotFound      = "pool_not_found"      // the pool does not exist
	CodePolicyNotFound    = "policy_not_found"    // no policy has that name
	CodeTaskNotFound      = "task_not_found"      // the task does not exist
	CodeReplicaNotFound   = "replica_not_found"   // the replica does not exist
	CodeSnapshotNotFound  = "snapshot_not_found"  // the snapshot does not exist
	CodeInviteNotFound    = "invite_not_found"    // the invite does not exist
	CodeChannelNotFound   = "channel_not_found"   // no alert channel has that name
	CodeGatewayNotFound   = "gateway_not_found"   // no gateway, or no client of this one, has that name
	CodeGuestNotFound     = "guest_not_found"     // no guest has that name
	CodeVaultNotFound     = "vault_not_found"     // no vault has that name, or none is at that location
	CodeRunNotFound       = "run_not_found"       // the run does not exist

	CodeNotASubvolume     = "not_a_subvolume"    // the path is not a btrfs subvolume
	CodeNotConvertible    = "not_convertible"    // a folder has something that a subvolume cannot take over
	CodeNotBtrfs          = "not_btrfs"          // the path is not on btrfs
	CodePoolAbsent        = "pool_absent"        // the pool is not mounted or is unusable
	CodeShareExists       = "share_exists"       // the pool already has a share of that name
	CodeTaskExists        = "task_exists"        // an equivalent task already exists
	CodePolicyExists      = "policy_exists"      // a policy has that name
	CodeSnapshotProtected = "snapshot_protected" // the snapshot is pinned, mounted or needed
	CodeTaskDisabled      = "task_disabled"      // the task is disabled
	CodeOperationRunning  = "operation_running"  // a conflicting operation is in progress
	CodeNotRunning        = "not_running"        // there is nothing to cancel
	CodeServiceOff        = "service_off"        // replication is turned off on the source or target
	CodeProtocolMismatch  = "protocol_mismatch"  // the appliances run incompatible versions
	CodeReplicaModified   = "replica_modified"   // the replica was made writable outside btrmesh
	CodeReplicaPromoted   = "replica_promoted"   // the replica was promoted to a share
	CodeReplicaNeeded     = "replica_needed"     // the replica is still in use and cannot be deleted
	CodeReplicaDamaged    = "replica_damaged"    // verification found a difference
	CodeNotPromoted       = "not_promoted"       // the replica must be promoted first
	CodeShareHandedOver   = "share_handed_over"  // the share is read-only after a handover
	CodeNotHandedOver     = "not_handed_over"    // there is no handover to undo
	CodeShareInUse        = "share_in_use"       // files that are open for writing block a handover
	CodeHookFailed        = "hook_failed"        // a hook failed, so no snapshot was taken

	CodeNotGranted       = "not_granted"        // the target has not granted access to the pool
	CodeQuotaExceeded    = "quota_exceeded"     // a grant's quota or a btrfs quota is used up
	CodePoolInUse        = "pool_in_use"        // an operation needs the snapshots that a purge would delete
	CodeNoSpace          = "no_space"           // the source or target pool is full
	CodeNoCommonSnapshot = "no_common_snapshot" // an incremental transfer is impossible
	CodeRunFailed        = "run_failed"         // the run failed for another reason
	CodeSyncIncomplete   = "sync_incomplete"    // a sync left a copy out of date
	CodeRunCancelled     = "run_cancelled"      // the run was cancelled
	CodeRunPaused        = "run_paused"         // the run stopped at a checkpoint and will resume
	CodeSwapFile         = "swap_file"          // an active swap file prevents snapshots
	CodePathTooLong      = "path_too_long"      // the share has a path longer than 4095 bytes
	CodeBadWindow        = "bad_window"         // the time window cannot be parsed
	CodeBadRate          = "bad_rate"           // the bandwidth limit is invalid
	CodeBadLanes         = "bad_lanes"          // the transport is not auto, quic or tcp

	CodeInviteExpired   = "invite_expired"    // the invite has expired
	CodeInviteUsed      = "invite_used"       // the invite was already used
	CodeInviteMismatch  = "invite_mismatch"   // the appliance at that address did not create the invite
	CodeInviteRefused   = "invite_refused"    // the inviter rejected the invite or did not confirm it
	CodeOtherMesh       = "other_mesh"        // the joining appliance belongs to another mesh
	CodeNameTaken       = "name_taken"        // another member has that name
	CodePeerUnreachable = "peer_unreachable"  // another appliance does not answer
	CodeConnectionLost  = "connection_lost"   // the connection to another appliance broke
	CodePeerRemoved     = "peer_removed"      // the appliance was removed from the mesh
	CodeClonedIdentity  = "cloned_identity"   // two machines use the same key
	CodeRemovalHeld     = "removal_held"      // reserved; held removals are reported in Status.Held
	CodeNotAdmitted     = "not_admitted"      // the removed appliance did not invite that member
	CodeAddressNotFound = "address_not_found" // the address was not added manually

	CodeFileNotFound     = "file_not_found"    // the searched snapshots do not have the path
	CodeSearchIncomplete = "search_incomplete" // a list of files may lack entries from a place that was not searched
	CodeFileExists       = "file_exists"       // the destination of a restore exists
	CodeJournalMismatch  = "journal_mismatch"  // a database would get a journal from another time, or lack its own
	CodeFileUnchanged    = "file_unchanged"    // the live file equals its newest version, and an earlier one exists
	CodeFileUnreadable   = "file_unreadable"   // no copy of the file can be read
	CodeBadDestination   = "bad_destination"   // a restore cannot write to the destination
	CodeNeedsRoot        = "needs_root"        // only root may restore outside a pool, host in another's directory or read a disk directly

	CodePartMissing       = "part_missing"       // a restore found no copy of a nested subvolume
	CodeSnapshotDamaged   = "snapshot_damaged"   // a restore found no intact copy
	CodeRestoreIncomplete = "restore_incomplete" // a restore left out files, or could not search every place

	CodeVaultExists = "vault_exists" // the name or the location belongs to another vault or appliance
	CodeGatewayOff  = "gateway_off"  // the daemon is not a gateway
	CodeVaultLocked = "vault_locked" // another program, such as restic, has locked the vault
	CodeKeyNeeded   = "key_needed"   // the location holds a vault, whose recovery key must be given
	CodeWrongKey    = "wrong_key"    // the recovery key is malformed or does not open the vault

	CodeHostKeyNeeded = "host_key_needed" // an SSH server has an unconfirmed or changed key; the argument host_key is its fingerprint
	CodeLoginNeeded   = "login_needed"    // an SSH server refuses the login; the argument public_key, if any, is the key to install there

	CodeDiscoverFailed = "discover_failed" // the local network cannot be searched

	CodePortTaken    = "port_taken"         // another process uses the port
	CodePortDenied   = "port_denied"        // the daemon lacks the capability for a port below 1024
	CodeSecondDaemon = "second_daemon"      // another daemon uses the state directory or socket
	CodeStateFull    = "state_full"         // the disk of the state directory is full
	CodeForeignState = "foreign_state"      // the database and the key belong to different appliances
	CodeStateDamaged = "state_damaged"      // the database is damaged
	CodeStateExists  = "state_exists"       // the state directory is not empty
	CodeBadBackup    = "bad_backup"         // the backup is invalid or does not match the key
	CodeConfigured   = "already_configured" // the configuration file sets a different name
	CodeWideModes    = "wide_modes"         // other users can access a private file or directory

	CodeWebOff      = "web_off"             // the web UI is not running
	CodeWebPassword = "web_password_needed" // remote access to the web UI requires a password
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

// The arguments of CodeHostKeyNeeded and CodeLoginNeeded.
const (
	ArgHostKey   = "host_key"
	ArgPublicKey = "public_key"
)
