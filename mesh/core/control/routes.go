package control

import "btrmesh/files/fileapi"

// The routes of the API, in the order of the command tree. They must not be modified.
var (
	RouteStatus   = Route[StatusRequest, Status]{"GET", "/v1/status", Read, "status"}
	RouteDoctor   = Route[DoctorRequest, []Check]{"GET", "/v1/doctor", Read, "doctor"}
	RouteVersion  = Route[None, Version]{"GET", "/v1/version", Read, "version"}
	RouteVersions = Route[None, []ApplianceVersion]{"GET", "/v1/versions", Read, "version.list"}
	RouteService  = Route[SetService, ServiceChange]{"POST", "/v1/service", Change, "service"}

	RouteNotices       = Route[None, []Notice]{"GET", "/v1/notices", Read, "notice.list"}
	RouteNoticeDismiss = Route[DismissNotice, []Notice]{"POST", "/v1/notices/dismiss", Change, "notice.dismiss"}

	RouteAlerts      = Route[None, Alerts]{"GET", "/v1/alerts", Read, "alert.list"}
	RouteAlertAdd    = Route[AddAlertChannel, AlertChannelChange]{"POST", "/v1/alerts/add", Change, "alert.add"}
	RouteAlertRemove = Route[RemoveAlertChannel, AlertChannelChange]{"POST", "/v1/alerts/remove", Change, "alert.remove"}
	RouteAlertSnooze = Route[SnoozeAlerts, SnoozeChange]{"POST", "/v1/alerts/snooze", Change, "alert.snooze"}

	RouteAlertTest = Route[None, []string]{"POST", "/v1/alerts/test", Change, "alert.test"}

	RouteAlertReport     = Route[SetAlertReport, AlertChannelChange]{"POST", "/v1/alerts/report", Change, "alert.report"}
	RouteAlertTestReport = Route[None, []string]{"POST", "/v1/alerts/report/test", Change, "alert.report.test"}
	RouteMetrics         = Route[None, string]{"GET", "/v1/metrics", Read, "metrics"}
	RouteGoroutines      = Route[None, string]{"GET", "/v1/debug/goroutines", Change, "debug.goroutines"}
	RouteWebLink         = Route[None, WebLink]{"POST", "/v1/web/link", Change, "web.url"}
	RouteWebSetup        = Route[None, WebLink]{"POST", "/v1/web/setup", Change, "web.setup"}
	RouteWebPassword     = Route[SetWebPassword, WebAccess]{"POST", "/v1/web/password", Change, "web.password"}
	RouteWebListen       = Route[SetWebListen, WebAccess]{"POST", "/v1/web/listen", Change, "web.listen"}

	RouteInvite       = Route[CreateInvite, Invite]{"POST", "/v1/pair/invites", Change, "pair.invite"}
	RouteInvites      = Route[None, []Invite]{"GET", "/v1/pair/invites", Read, "pair.list"}
	RouteInviteFollow = Route[InviteRequest, Invite]{"GET", "/v1/pair/invites/{invite}/follow", Read, "pair.invite"}
	RouteInviteRevoke = Route[InviteRequest, Invite]{"POST", "/v1/pair/invites/{invite}/revoke", Change, "pair.revoke"}
	RouteJoin         = Route[JoinMesh, Joined]{"POST", "/v1/pair/join", Change, "pair.join"}

	RouteDiscover = Route[DiscoverRequest, []Discovered]{"GET", "/v1/pair/discover", Read, "pair.discover"}

	RouteOwner            = Route[None, Owner]{"GET", "/v1/owner", Read, "owner.status"}
	RouteOwnerClaim       = Route[ClaimOwner, Owner]{"POST", "/v1/owner/claim", Change, "owner.claim"}
	RouteOwnerReset       = Route[ResetOwner, Owner]{"POST", "/v1/owner/reset", Change, "owner.reset"}
	RouteOwnerRelease     = Route[None, Owner]{"POST", "/v1/owner/release", Change, "owner.release"}
	RoutePassphraseChange = Route[None, PassphraseChange]{"POST", "/v1/owner/change", Change, "owner.change"}

	RouteAppliances       = Route[AppliancesRequest, []Appliance]{"GET", "/v1/appliances", Read, "appliance.list"}
	RouteAppliance        = Route[ApplianceRequest, Appliance]{"GET", "/v1/appliances/{appliance}", Read, "appliance.show"}
	RouteApplianceRename  = Route[RenameAppliance, Renamed]{"POST", "/v1/name", Change, "appliance.rename"}
	RouteApplianceAddress = Route[ChangeAddress, AddressChange]{"POST", "/v1/appliances/{appliance}/addresses", Change, "appliance.address"}
	RouteApplianceLanes   = Route[SetLanes, LineChange]{"POST", "/v1/appliances/{appliance}/lanes", Change, "appliance.lanes"}
	RouteApplianceLimit   = Route[SetLimit, LineChange]{"POST", "/v1/appliances/{appliance}/limit", Change, "appliance.limit"}
	RouteApplianceRemove  = Route[RemoveAppliance, MemberChange]{"POST", "/v1/appliances/{appliance}/remove", Change, "appliance.remove"}
	RouteApplianceKeep    = Route[KeepAppliance, MemberChange]{"POST", "/v1/appliances/{appliance}/keep", Change, "appliance.keep"}
	RoutePing             = Route[ApplianceRequest, Ping]{"GET", "/v1/appliances/{appliance}/ping", Read, "ping"}
	RouteThroughput       = Route[ApplianceRequest, Throughput]{"POST", "/v1/appliances/{appliance}/throughput", Change, "throughput"}

	RouteGateways      = Route[None, Gateways]{"GET", "/v1/gateway", Read, "gateway.status"}
	RouteGatewaySwitch = Route[SwitchGateway, GatewayChange]{"POST", "/v1/gateway", Change, "gateway.switch"}
	RouteGatewayInvite = Route[InviteToGateway, GatewayInvite]{"POST", "/v1/gateway/invites", Change, "gateway.invite"}
	RouteGatewayRevoke = Route[RevokeGatewayClient, GatewayChange]{"POST", "/v1/gateway/revoke", Change, "gateway.revoke"}
	RouteGatewayUse    = Route[UseGateway, GatewayChange]{"POST", "/v1/gateway/use", Change, "gateway.use"}
	RouteGatewayLeave  = Route[LeaveGateway, GatewayChange]{"POST", "/v1/gateway/leave", Change, "gateway.leave"}

	RoutePools     = Route[Where, []Pool]{"GET", "/v1/pools", Read, "pool.list"}
	RoutePoolAllow = Route[AllowPool, GrantChange]{"POST", "/v1/pools/{pool}/allow", Change, "pool.allow"}
	RoutePoolDeny  = Route[DenyPool, GrantChange]{"POST", "/v1/pools/{pool}/deny", Change, "pool.deny"}
	RoutePoolAdopt = Route[AdoptPool, PoolAdoption]{"POST", "/v1/pools/{pool}/adopt", Change, "pool.adopt"}

	RoutePoolForget = Route[ForgetPool, ForgottenPool]{"POST", "/v1/pools/{pool}/forget", Change, "pool.forget"}
	RouteShares     = Route[Where, []Share]{"GET", "/v1/shares", Read, "share.list"}

	RouteVaults       = Route[None, []Vault]{"GET", "/v1/vaults", Read, "vault.list"}
	RouteVaultAdd     = Route[AddVault, VaultChange]{"POST", "/v1/vaults", Change, "vault.add"}
	RouteVaultConfirm = Route[ConfirmVault, VaultChange]{"POST", "/v1/vaults/{vault}/confirm", Change, "vault.confirm"}
	RouteVaultRekey   = Route[RekeyVault, VaultChange]{"POST", "/v1/vaults/{vault}/rekey", Change, "vault.rekey"}
	RouteVaultLimit   = Route[LimitVault, VaultChange]{"POST", "/v1/vaults/{vault}/limit", Change, "vault.limit"}
	RouteVaultSheet   = Route[VaultRequest, VaultSheet]{"GET", "/v1/vaults/{vault}/sheet", Change, "vault.sheet"}
	RouteVaultCheck   = Route[CheckVault, Operation]{"POST", "/v1/vaults/{vault}/check", Change, "vault.check"}
	RouteVaultPrune   = Route[PruneVault, Operation]{"POST", "/v1/vaults/{vault}/prune", Change, "vault.prune"}
	RouteVaultUnlock  = Route[UnlockVault, VaultChange]{"POST", "/v1/vaults/{vault}/unlock", Change, "vault.unlock"}
	RouteVaultRemove  = Route[RemoveVault, VaultChange]{"POST", "/v1/vaults/{vault}/remove", Change, "vault.remove"}

	RouteGuests     = Route[None, []Guest]{"GET", "/v1/guests", Read, "guest.list"}
	RouteGuestHost  = Route[HostVault, GuestChange]{"POST", "/v1/guests", Change, "vault.host"}
	RouteGuestLimit = Route[LimitGuest, GuestChange]{"POST", "/v1/guests/{guest}/limit", Change, "guest.limit"}
	RouteGuestEnd   = Route[EndGuest, GuestChange]{"POST", "/v1/guests/{guest}/end", Change, "guest.end"}

	RouteShareOverviews = Route[None, []ShareOverview]{"GET", "/v1/shares/overview", Read, "share.overview"}
	RouteShareConvert   = Route[ConvertFolder, Conversion]{"POST", "/v1/shares/convert", Change, "share.convert"}

	RouteSpace = Route[SpaceRequest, []PoolSpace]{"GET", "/v1/space", Read, "space"}
	RoutePurge = Route[Purge, Purged]{"POST", "/v1/purge", Change, "purge"}

	RouteSpaceFolders = Route[MeasureFolders, FolderSizes]{"GET", "/v1/space/folders", Change, "space.folders"}
	RouteSpaceVault   = Route[MeasureVault, VaultSpace]{"GET", "/v1/space/vaults/{vault}", Read, "space.vault"}

	RouteApplianceReplace = Route[ReplaceAppliance, Replacement]{"POST", "/v1/appliances/{appliance}/replace", Change, "appliance.replace"}
	RouteRecoveryPlan     = Route[Recover, RecoveryPlan]{"GET", "/v1/recover", Read, "recover.plan"}
	RouteRecover          = Route[Recover, Operation]{"POST", "/v1/recover", Change, "recover"}
	RouteRecoveryPreview  = Route[Recover, RecoveryPlan]{"POST", "/v1/recover/preview", Change, "recover.plan"}
	RouteRecoveryTest     = Route[Recover, RecoveryTest]{"POST", "/v1/recover/test", Change, "recover.test"}

	RouteRestore        = Route[RestoreShare, Operation]{"POST", "/v1/restore", Change, "restore"}
	RouteVerify         = Route[Verify, Verified]{"POST", "/v1/verify", Read, "verify"}
	RouteRollback       = Route[Rollback, ShareOperation]{"POST", "/v1/rollback", Change, "rollback"}
	RouteHandOverShares = Route[HandOverShares, ShareOperation]{"POST", "/v1/handover", Change, "handover"}
	RouteUndoFailover   = Route[TakeOver, ShareOperation]{"POST", "/v1/failover/undo", Change, "failover"}
	RouteFailover       = Route[TakeOver, ShareOperation]{"POST", "/v1/failover", Change, "failover"}
	RouteFailback       = Route[TakeOver, ShareOperation]{"POST", "/v1/failback", Change, "failback"}
	RouteProtect        = Route[Protect, Protected]{"POST", "/v1/protect", Change, "protect"}
	RouteSync           = Route[SyncShares, Sync]{"POST", "/v1/sync", Change, "sync"}

	RoutePolicies      = Route[None, []Policy]{"GET", "/v1/policies", Read, "policy.list"}
	RoutePolicy        = Route[PolicyRequest, Policy]{"GET", "/v1/policies/{policy}", Read, "policy.show"}
	RoutePolicyAdd     = Route[SetPolicy, PolicyChange]{"POST", "/v1/policies", Change, "policy.add"}
	RoutePolicyEdit    = Route[SetPolicy, PolicyChange]{"POST", "/v1/policies/edit", Change, "policy.edit"}
	RoutePolicyForTree = Route[AddTask, PolicyChange]{"POST", "/v1/policies/recursive", Change, "policy.add"}
	RoutePolicyRemove  = Route[RemovePolicy, PolicyChange]{"POST", "/v1/policies/{policy}/remove", Change, "policy.remove"}
	RouteSite          = Route[None, Site]{"GET", "/v1/site", Read, "appliance.site"}
	RouteSiteSet       = Route[Site, Site]{"POST", "/v1/site", Change, "appliance.site"}
	RouteDrain         = Route[DrainAppliance, Drain]{"POST", "/v1/appliances/{appliance}/drain", Change, "appliance.drain"}
	RouteTrust         = Route[TrustAppliance, TrustChange]{"POST", "/v1/appliances/{appliance}/trust", Change, "appliance.trust"}
	RouteExport        = Route[None, string]{"GET", "/v1/export", Read, "export"}
	RouteApply         = Route[Apply, Applied]{"POST", "/v1/apply", Change, "apply"}

	RouteTasks       = Route[TasksRequest, []Task]{"GET", "/v1/tasks", Read, "task.list"}
	RouteTask        = Route[TaskRequest, Task]{"GET", "/v1/tasks/{task}", Read, "task.show"}
	RouteTaskAdd     = Route[AddTask, TaskChange]{"POST", "/v1/tasks", Change, "task.add"}
	RouteTaskEdit    = Route[EditTask, TaskChange]{"POST", "/v1/tasks/{task}/edit", Change, "task.edit"}
	RouteTaskEnable  = Route[TaskRequest, TaskChange]{"POST", "/v1/tasks/{task}/enable", Change, "task.enable"}
	RouteTaskDisable = Route[DisableTask, TaskChange]{"POST", "/v1/tasks/{task}/disable", Change, "task.disable"}
	RouteTaskRename  = Route[RenameTask, TaskChange]{"POST", "/v1/tasks/{task}/rename", Change, "task.rename"}
	RouteTaskArchive = Route[TaskRequest, TaskChange]{"POST", "/v1/tasks/{task}/archive", Change, "task.archive"}
	RouteTaskRun     = Route[RunTask, RunStarted]{"POST", "/v1/tasks/{task}/run", Change, "task.run"}
	RouteTaskCancel  = Route[CancelTask, TaskChange]{"POST", "/v1/tasks/{task}/cancel", Change, "task.cancel"}
	RouteTaskHistory = Route[HistoryRequest, []Run]{"GET", "/v1/tasks/{task}/history", Read, "task.history"}
	RouteRunFollow   = Route[FollowRun, Run]{"GET", "/v1/tasks/{task}/runs/{run}/follow", Read, "task.progress"}
	RouteConflicts   = Route[TaskRequest, Conflicts]{"GET", "/v1/tasks/{task}/conflicts", Change, "task.conflicts"}

	RouteSamba         = Route[SambaRequest, SambaView]{"GET", "/v1/samba", Read, "generate.samba"}
	RouteFileSnapshots = Route[fileapi.FileRequest, []fileapi.FileSnapshot]{"GET", "/v1/files/snapshots", Change, "file.snapshots"}
	RouteFileVersions  = Route[fileapi.FileRequest, []fileapi.FileVersion]{"GET", "/v1/files/versions", Change, "file.versions"}
	RouteFileList      = Route[fileapi.ListFiles, fileapi.FileList]{"GET", "/v1/files", Change, "file.ls"}
	RouteFileFind      = Route[fileapi.FindFiles, fileapi.FileList]{"GET", "/v1/files/find", Change, "file.find"}
	RouteFileSearch    = Route[fileapi.SearchFiles, fileapi.FoundFiles]{"GET", "/v1/files/search", Change, "file.search"}
	RouteFileDeletions = Route[fileapi.ListDeletions, fileapi.FoundFiles]{"GET", "/v1/files/deleted", Change, "file.deleted"}
	RouteFileRestore   = Route[fileapi.RestoreFile, fileapi.FileRestore]{"POST", "/v1/files/restore", Change, "file.restore"}
	RouteFileUndo      = Route[fileapi.UndoRestore, fileapi.UndoneRestore]{"POST", "/v1/files/undo", Change, "file.undo"}
	RouteFileTest      = Route[fileapi.TestRestore, RestoreTest]{"POST", "/v1/files/test", Change, "file.test"}
	RouteFileDownload  = Route[fileapi.DownloadFile, fileapi.Attachment]{"GET", "/v1/files/download", Change, "file.download"}
	RouteSnapshotDiff  = Route[fileapi.DiffSnapshots, fileapi.SnapshotDiff]{"GET", "/v1/files/diff", Change, "snapshot.diff"}

	RouteSnapshots      = Route[ListSnapshots, []Snapshot]{"GET", "/v1/snapshots", Read, "snapshot.list"}
	RouteSnapshotCreate = Route[CreateSnapshot, SnapshotChange]{"POST", "/v1/snapshots", Change, "snapshot.create"}
	RouteSnapshotPin    = Route[PinSnapshot, SnapshotChange]{"POST", "/v1/snapshots/pin", Change, "snapshot.pin"}
	RouteSnapshotUnpin  = Route[UnpinSnapshot, SnapshotChange]{"POST", "/v1/snapshots/unpin", Change, "snapshot.unpin"}
	RouteSnapshotDelete = Route[DeleteSnapshots, SnapshotChange]{"POST", "/v1/snapshots/delete", Change, "snapshot.delete"}

	RouteReplicas       = Route[Where, []Replica]{"GET", "/v1/receive", Read, "receive.list"}
	RouteReceiveHistory = Route[HistoryRequest, []Run]{"GET", "/v1/receive/{replica}/history", Read, "receive.history"}
	RouteHistory        = Route[HistoryRequest, []Run]{"GET", "/v1/history", Read, "history"}
	RouteTotals         = Route[TotalsRequest, []Total]{"GET", "/v1/history/totals", Read, "history.totals"}
	RouteStateCheck     = Route[None, StateCheck]{"GET", "/v1/state/check", Read, "state.check"}
	RouteStateBackup    = Route[BackUpState, StateBackup]{"POST", "/v1/state/backup", Change, "state.backup"}
	RouteEvents         = Route[EventsRequest, Event]{"GET", "/v1/events", Read, "event"}

	RouteReplicaList   = Route[Where, []Replica]{"GET", "/v1/replicas", Read, "replica.list"}
	RouteReplicaPath   = Route[LocateSnapshot, SnapshotPath]{"GET", "/v1/replicas/{replica}/path", Read, "replica.path"}
	RouteTidy          = Route[Tidy, Tidied]{"POST", "/v1/tidy", Change, "tidy"}
	RouteShareForget   = Route[Forget, Tidied]{"POST", "/v1/shares/forget", Change, "share.forget"}
	RouteReplicaDelete = Route[DeleteReplica, DeletedReplica]{"POST", "/v1/replicas/{replica}/delete", Change, "replica.delete"}

	RouteReplicaGuard  = Route[SetGuard, GuardChange]{"POST", "/v1/replicas/{replica}/guard", Change, "replica.guard"}
	RouteAcknowledge   = Route[Acknowledge, Acknowledged]{"POST", "/v1/acknowledge", Change, "acknowledge"}
	RouteReplicaRepair = Route[RepairReplica, Operation]{"POST", "/v1/replicas/{replica}/repair", Change, "replica.repair"}
)
