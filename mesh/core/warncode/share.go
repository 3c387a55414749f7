package warncode

// Codes of the warnings about shares.
var (
	ShareConversionUnfinished = declare("share.conversion_unfinished", "a folder has not been turned into a share completely", Degraded)
	ShareHandedOver           = declare("share.handed_over", "the share is read-only after a handover", Note, Degraded)
	ShareTakenOver            = declare("share.taken_over", "another appliance has taken the share over, and it is still writable here", Note)
	ShareStillWritable        = declare("share.still_writable", "the share is in use both here and on the appliance that took it over", Degraded)
	ShareWorkLeft             = declare("share.work_left", "an ended failover has left work that exists nowhere else", Note)
	ShareHoldsKeys            = declare("share.holds_keys", "the share contains the keys of btrmesh, so only a vault may copy it", Note)
	SharePartStranded         = declare("share.part_stranded", "a nested subvolume stayed behind when its share was replaced", Degraded)
	ShareRockstorReplica      = declare("share.rockstor_replica", "policies skip a share that Rockstor's own replication wrote", Note)
	ShareSystem               = declare("share.system", "policies skip the subvolumes of the operating system", Note)
	ShareTransient            = declare("share.transient", "policies skip subvolumes that a tool creates and deletes", Note)
	ShareUnreadableFiles      = declare("share.unreadable_files", "the copies lack files that the disk of the share cannot read", Degraded)
	DataUncopied              = declare("data.uncopied", "some data of this appliance is in no share", Note)
	GuardMassChange           = declare("guard.mass_change", "many files of a share were deleted or rewritten", Degraded)
	GuardAccepted             = declare("guard.accepted", "the source has accepted a mass change that a holder still pins", Note)
	GuardFailed               = declare("guard.failed", "a snapshot could not be checked for a mass change", Degraded)
	SnapshotAbandoned         = declare("snapshot.abandoned", "a snapshot has work that a restore left out", Degraded)
	SnapshotUnsentWork        = declare("snapshot.unsent_work", "a pinned snapshot has work that never reached the appliance that took over", Note)
)

// These codes are composed from the state that they report.
var _ = []string{
	declare("share.pending", "the first copy of the share is not confirmed yet", Degraded),
	declare("share.no_copy", "the share has no intact copy", Critical),
	declare("share.late", "no copy of the share is current", Degraded, Critical),
	declare("share.offline", "the current copies cannot be confirmed", Degraded),
	declare("share.incomplete", "the copies omit nested subvolumes", Degraded),
	declare("share.uncovered", "clients see files that are not in the share", Degraded),
	declare("share.too_few_copies", "a policy wants more current copies", Degraded, Note),
	declare("share.mass_change", "the copies may have replicated an attack or accident", Degraded),
	declare("share.newer_work", "a restore left out work that only a snapshot still has", Degraded),
	declare("share.restoring", "a rollback or failback has not finished", Degraded),
	declare("share.displaced", "the data in use is in another subvolume", Degraded),
	declare("share.diverged", "the share has unreplicated changes after a failover", Degraded),
	declare("share.split", "the share is live on two appliances", Critical, Degraded),
	declare("share.source_offline", "the source or its pool cannot be read", Degraded, Critical),
	declare("share.source_damaged", "verification could not read the share", Critical),
	declare("share.undecided", "it is not known which subvolume continues the share", Critical),
	declare("share.deleted", "the share is gone", Critical),
	declare("share.orphaned", "the source has left the mesh, and only copies remain", Degraded),
	declare("share.mount_inside", "files without a copy are mounted in the share", Degraded),
	declare("share.replaced_mounted", "a mount shows the subvolume that the share has replaced", Degraded),
	declare("share.deleted_mounted", "a mount shows a deleted subvolume instead of the share", Degraded),
	declare("share.replica_mounted", "the mount point of the share shows a replica", Degraded),
	declare("share.other_mounted", "Rockstor's mount point of the share shows another subvolume", Degraded),
	declare("share.not_mounted", "Rockstor has not mounted the share", Degraded, Note),
	declare("share.saved_unmounted", "files were saved in the mount point while the share was not mounted", Degraded),
	declare("share.replaced_changed", "files were saved in the subvolume that the share has replaced", Degraded),
}
