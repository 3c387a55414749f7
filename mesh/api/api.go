package api

import (
	"context"
	"log/slog"
	"runtime"
	"runtime/pprof"
	"strings"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/wallclock"
	"btrmesh/mesh/alert"
	"btrmesh/mesh/api/services"
	membership "btrmesh/mesh/cluster/member"
	"btrmesh/mesh/cluster/owner"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/commands/manifest"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
	"btrmesh/stream"
	"btrmesh/stream/wire"
)

// Engine holds the components of the appliance that an API controls.
type Engine struct {
	Me      certs.ID
	KeyFile string // path of the appliance's private key
	Name    func() string
	Store   *state.Store
	Pools   *pools.Set
	Runs    *runs.Set
	Steps   *runs.Steps
	Limits  *runs.Limits
	Members *membership.Registry
	Peers   *peers.Set
	Net     *stream.Endpoint
	Events  *Events
	Teller  *alert.Teller // may be nil
	Log     *slog.Logger
	Now     func() time.Time      // wall clock; nil means that of the system
	Zone    func() *time.Location // current time zone for task windows
	Build   string                // version of the program
	Started time.Time
}

// API has one method per route of the local API. Each resolves names, calls a
// service and formats the answer. It is safe for concurrent use.
type API struct {
	Engine
	Memory memory
	// MoreOptions are the settings of the layers above that export and apply cover. Set it before the first request.
	MoreOptions []manifest.Option

	Owner *owner.Service

	svc *services.Set
}

// New returns the API of an appliance.
func New(e Engine, svc *services.Set) *API {
	e.Now = wallclock.InUTC(e.Now)
	return &API{Engine: e, Owner: svc.Owner, svc: svc}
}

// Routes registers the whole API in one table.
func (a *API) Routes(s *control.Server) {
	control.Handle(s, control.RouteStatus, a.Status)
	control.Handle(s, control.RouteDoctor, a.Doctor)
	control.Handle(s, control.RouteVersion, a.Version)
	control.Handle(s, control.RouteVersions, a.Versions)
	control.Handle(s, control.RouteService, a.Service)
	control.Handle(s, control.RouteNotices, a.Notices)
	control.Handle(s, control.RouteNoticeDismiss, a.DismissNotice)
	control.Handle(s, control.RouteGateways, a.Gateways)
	control.Handle(s, control.RouteGatewaySwitch, a.SwitchGateway)
	control.Handle(s, control.RouteGatewayInvite, a.InviteToGateway)
	control.Handle(s, control.RouteGatewayRevoke, a.RevokeGatewayClient)
	control.Handle(s, control.RouteGatewayUse, a.UseGateway)
	control.Handle(s, control.RouteGatewayLeave, a.LeaveGateway)
	control.Handle(s, control.RouteGuests, a.Guests)
	control.Handle(s, control.RouteGuestHost, a.HostVault)
	control.Handle(s, control.RouteGuestLimit, a.LimitGuest)
	control.Handle(s, control.RouteGuestEnd, a.EndGuest)
	control.Handle(s, control.RouteVaults, a.Vaults)
	control.Handle(s, control.RouteVaultAdd, a.AddVault)
	control.Handle(s, control.RouteVaultConfirm, a.ConfirmVault)
	control.Handle(s, control.RouteVaultRekey, a.RekeyVault)
	control.Handle(s, control.RouteVaultLimit, a.LimitVault)
	control.Handle(s, control.RouteVaultSheet, a.VaultSheet)
	control.HandleStream(s, control.RouteVaultCheck, a.CheckVault)
	control.HandleStream(s, control.RouteVaultPrune, a.PruneVault)
	control.Handle(s, control.RouteVaultUnlock, a.UnlockVault)
	control.Handle(s, control.RouteVaultRemove, a.RemoveVault)
	control.Handle(s, control.RouteAlerts, a.Alerts)
	control.Handle(s, control.RouteAlertAdd, a.AddAlertChannel)
	control.Handle(s, control.RouteAlertRemove, a.RemoveAlertChannel)
	control.Handle(s, control.RouteAlertSnooze, a.SnoozeAlerts)
	control.Handle(s, control.RouteAlertReport, a.SetAlertReport)
	control.Handle(s, control.RouteAlertTestReport, a.SendAlertReport)
	control.Handle(s, control.RouteGoroutines, goroutines)

	control.Handle(s, control.RouteInvite, a.Invite)
	control.Handle(s, control.RouteInvites, a.Invites)
	control.HandleStream(s, control.RouteInviteFollow, a.FollowInvite)
	control.Handle(s, control.RouteInviteRevoke, a.RevokeInvite)
	control.Handle(s, control.RouteJoin, a.Join)

	control.Handle(s, control.RouteDiscover, a.Discover)

	s.Forward(forwarder{a})
	control.Handle(s, control.RouteOwner, a.OwnerStatus)
	control.Handle(s, control.RouteOwnerClaim, a.ClaimOwner)
	control.Handle(s, control.RouteOwnerReset, a.ResetOwner)
	control.Handle(s, control.RouteOwnerRelease, a.ReleaseOwner)
	control.HandleStream(s, control.RoutePassphraseChange, a.ChangePassphrase)

	control.Handle(s, control.RouteAppliances, a.Appliances)
	control.Handle(s, control.RouteAppliance, a.ShowAppliance)
	control.Handle(s, control.RouteApplianceRename, a.RenameAppliance)
	control.Handle(s, control.RouteApplianceAddress, a.ChangeAddress)
	control.Handle(s, control.RouteApplianceLanes, a.SetLanes)
	control.Handle(s, control.RouteApplianceLimit, a.SetLimit)
	control.Handle(s, control.RouteApplianceRemove, a.RemoveAppliance)
	control.Handle(s, control.RouteApplianceKeep, a.KeepAppliance)
	control.Handle(s, control.RoutePing, a.Ping)
	control.Handle(s, control.RouteThroughput, a.Throughput)

	control.Handle(s, control.RoutePools, a.Pools)
	control.Handle(s, control.RoutePoolAllow, a.AllowPool)
	control.Handle(s, control.RoutePoolDeny, a.DenyPool)
	control.Handle(s, control.RoutePoolAdopt, a.AdoptPool)
	control.Handle(s, control.RoutePoolForget, a.ForgetPool)
	control.Handle(s, control.RouteShares, a.Shares)
	control.Handle(s, control.RouteShareOverviews, a.ShareOverviews)
	control.Handle(s, control.RouteShareConvert, a.ConvertFolder)
	control.Handle(s, control.RouteSpace, a.Space)
	control.HandleStream(s, control.RouteSpaceFolders, a.MeasureFolders)
	control.HandleStream(s, control.RouteSpaceVault, a.MeasureVault)
	control.Handle(s, control.RoutePurge, a.Purge)

	control.Handle(s, control.RouteApplianceReplace, a.ReplaceAppliance)
	control.Handle(s, control.RouteRecoveryPlan, a.RecoveryPlan)
	control.HandleStream(s, control.RouteRecover, a.Recover)
	control.Handle(s, control.RouteRecoveryPreview, a.RecoveryPlan)
	control.HandleStream(s, control.RouteRecoveryTest, a.TestRecovery)

	control.HandleStream(s, control.RouteRestore, a.RestoreShare)
	control.HandleStream(s, control.RouteVerify, a.Verify)
	control.HandleStream(s, control.RouteRollback, a.Rollback)
	control.HandleStream(s, control.RouteHandOverShares, a.HandOverShares)
	control.HandleStream(s, control.RouteFailover, a.Failover)
	control.HandleStream(s, control.RouteUndoFailover, a.UndoFailover)
	control.HandleStream(s, control.RouteFailback, a.Failback)
	control.Handle(s, control.RouteProtect, a.Protect)
	control.HandleStream(s, control.RouteSync, a.Sync)

	control.Handle(s, control.RoutePolicies, a.Policies)
	control.Handle(s, control.RoutePolicy, a.Policy)
	control.Handle(s, control.RoutePolicyAdd, a.AddPolicy)
	control.Handle(s, control.RoutePolicyEdit, a.EditPolicy)
	control.Handle(s, control.RoutePolicyForTree, a.AddRecursive)
	control.Handle(s, control.RoutePolicyRemove, a.RemovePolicy)
	control.Handle(s, control.RouteSite, a.Site)
	control.Handle(s, control.RouteSiteSet, a.SetSite)
	control.Handle(s, control.RouteDrain, a.Drain)
	control.Handle(s, control.RouteTrust, a.Trust)
	control.Handle(s, control.RouteExport, a.Export)
	control.Handle(s, control.RouteApply, a.Apply)

	control.Handle(s, control.RouteTasks, a.Tasks)
	control.Handle(s, control.RouteTask, a.Task)
	control.Handle(s, control.RouteTaskAdd, a.AddTask)
	control.Handle(s, control.RouteTaskEdit, a.EditTask)
	control.Handle(s, control.RouteTaskEnable, a.EnableTask)
	control.Handle(s, control.RouteTaskDisable, a.DisableTask)
	control.Handle(s, control.RouteTaskRename, a.RenameTask)
	control.Handle(s, control.RouteTaskArchive, a.ArchiveTask)
	control.Handle(s, control.RouteTaskRun, a.RunTask)
	control.Handle(s, control.RouteTaskCancel, a.CancelTask)
	control.Handle(s, control.RouteTaskHistory, a.TaskHistory)
	control.Handle(s, control.RouteConflicts, a.Conflicts)
	control.HandleStream(s, control.RouteRunFollow, a.FollowRun)

	control.Handle(s, control.RouteSamba, a.Samba)
	control.Handle(s, control.RouteFileSnapshots, a.FileSnapshots)
	control.Handle(s, control.RouteFileVersions, a.FileVersions)
	control.Handle(s, control.RouteFileList, a.ListFiles)
	control.Handle(s, control.RouteFileFind, a.FindFiles)
	control.HandleStream(s, control.RouteFileSearch, a.SearchFiles)
	control.HandleStream(s, control.RouteFileDeletions, a.RecentDeletions)
	control.HandleStream(s, control.RouteFileRestore, a.RestoreFile)
	control.Handle(s, control.RouteFileUndo, a.UndoRestore)
	control.Handle(s, control.RouteFileTest, a.TestRestore)
	control.HandleDownload(s, control.RouteFileDownload, a.DownloadFile)
	control.Handle(s, control.RouteSnapshotDiff, a.DiffSnapshots)

	control.Handle(s, control.RouteSnapshots, a.Snapshots)
	control.Handle(s, control.RouteSnapshotCreate, a.CreateSnapshot)
	control.Handle(s, control.RouteSnapshotPin, a.PinSnapshot)
	control.Handle(s, control.RouteSnapshotUnpin, a.UnpinSnapshot)
	control.Handle(s, control.RouteSnapshotDelete, a.DeleteSnapshots)

	control.Handle(s, control.RouteReplicas, a.Replicas)
	control.Handle(s, control.RouteReceiveHistory, a.ReceiveHistory)
	control.HandleStream(s, control.RouteReplicaRepair, a.RepairReplica)
	control.Handle(s, control.RouteReplicaList, a.Replicas)
	control.Handle(s, control.RouteReplicaPath, a.LocateSnapshot)
	control.Handle(s, control.RouteTidy, a.Tidy)
	control.Handle(s, control.RouteShareForget, a.Forget)
	control.Handle(s, control.RouteReplicaDelete, a.DeleteReplica)
	control.Handle(s, control.RouteReplicaGuard, a.SetGuard)
	control.Handle(s, control.RouteAcknowledge, a.Acknowledge)
	control.Handle(s, control.RouteHistory, a.History)
	control.Handle(s, control.RouteTotals, a.Totals)
	control.Handle(s, control.RouteStateCheck, a.CheckState)
	control.Handle(s, control.RouteStateBackup, a.BackUpState)
	control.HandleStream(s, control.RouteEvents, a.TellEvents)
}

// Version returns the daemon's build, Go and protocol versions.
func (a *API) Version(context.Context, control.None) (control.Version, error) {
	return control.Version{Version: a.Build, Go: runtime.Version(), Protocol: int64(wire.Protocol().Max)}, nil
}

func goroutines(context.Context, control.None) (string, error) {
	var stacks strings.Builder
	err := pprof.Lookup("goroutine").WriteTo(&stacks, 1)
	return stacks.String(), err
}

// Service turns the replication service on or off. The setting survives a restart.
func (a *API) Service(_ context.Context, req control.SetService) (control.ServiceChange, error) {
	switched, err := a.svc.Tasks.SwitchService(req.On, req.DryRun)
	if err != nil {
		return control.ServiceChange{}, err
	}
	plan := req.Would("switch the replication service off")
	if req.On {
		plan = req.Would("switch the replication service on")
	}
	return control.ServiceChange{
		On: req.On, Unchanged: switched.Unchanged, Plan: plan, CancelledRuns: int64(switched.Stopped),
	}, nil
}
