package main

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
)

// fake is a daemon with canned responses that describe a sample mesh as seen by nas-a. Names that begin with
// "row-" select an error from errorRow.
type fake struct {
	clock  atomic.Int64 // Unix seconds
	access control.Access
}

// sampleTime is the fake daemon's current time.
var sampleTime = time.Date(2026, 11, 23, 10, 6, 23, 0, time.UTC)

// The sizes of the samples.
const (
	mib = int64(1 << 20)
	gib = int64(1 << 30)
	tib = int64(1 << 40)
)

// size returns x units of bytes.
func size(x float64, unit int64) *int64 { return new(int64(x * float64(unit))) }

// before returns sampleTime minus d.
func before(d time.Duration) time.Time { return sampleTime.Add(-d) }

// newFake serves on a socket until ctx is done.
func newFake(ctx context.Context, socket string, access control.Access) (*fake, <-chan error) {
	f := &fake{access: access}
	f.clock.Store(sampleTime.Unix())
	s := control.NewServer(control.Options{
		Appliance: func() string { return "nas-a" },
		Now:       func() time.Time { return time.Unix(f.clock.Load(), 0) },
		Log:       slog.New(slog.DiscardHandler),
		Authorize: func(syscall.Ucred) control.Access { return f.access },
		Socket:    socket,
	})
	f.register(s)
	registerEveryday(s)
	registerAlerts(s)
	registerSpace(s)
	registerMoves(s)
	registerOwner(s)
	done := make(chan error, 1)
	l, err := control.Listen(ctx, socket)
	if err != nil {
		done <- err
		return f, done
	}
	go func() { done <- s.Serve(ctx, l) }()
	return f, done
}

// register makes the fake answer every route.
func (f *fake) register(s *control.Server) {
	control.Handle(s, control.RouteStatus, f.status)
	control.Handle(s, control.RouteVersion, func(context.Context, control.None) (control.Version, error) {
		return control.Version{Version: "0.1.0", Go: "go1.27", Protocol: 1}, nil
	})
	control.Handle(s, control.RouteVersions, f.versions)
	control.Handle(s, control.RouteService, f.service)
	control.Handle(s, control.RouteInvite, f.invite)
	control.Handle(s, control.RouteInvites, f.invites)
	control.HandleStream(s, control.RouteInviteFollow, f.followInvite)
	control.Handle(s, control.RouteInviteRevoke, f.revokeInvite)
	control.Handle(s, control.RouteJoin, f.join)
	control.Handle(s, control.RouteDiscover, f.discover)
	control.Handle(s, control.RouteAppliances, f.appliances)
	control.Handle(s, control.RouteAppliance, f.appliance)
	control.Handle(s, control.RouteApplianceRename, f.rename)
	control.Handle(s, control.RouteApplianceAddress, f.changeAddress)
	control.Handle(s, control.RouteApplianceLanes, f.lanes)
	control.Handle(s, control.RouteApplianceLimit, f.limit)
	control.Handle(s, control.RouteApplianceRemove, f.remove)
	control.Handle(s, control.RouteApplianceKeep, f.keep)
	control.Handle(s, control.RoutePing, f.ping)
	control.Handle(s, control.RouteThroughput, f.throughput)
	control.Handle(s, control.RoutePools, f.pools)
	control.Handle(s, control.RoutePoolAllow, f.allow)
	control.Handle(s, control.RoutePoolDeny, f.deny)
	control.Handle(s, control.RoutePoolAdopt, f.adopt)
	control.Handle(s, control.RouteShares, f.shares)
	control.Handle(s, control.RouteTasks, f.tasks)
	control.Handle(s, control.RouteTask, f.task)
	control.Handle(s, control.RouteTaskAdd, f.addTask)
	control.Handle(s, control.RouteTaskEdit, f.edit)
	control.Handle(s, control.RouteTaskEnable, f.enable)
	control.Handle(s, control.RouteTaskDisable, f.disable)
	control.Handle(s, control.RouteTaskRun, f.run)
	control.Handle(s, control.RouteTaskCancel, f.cancel)
	control.Handle(s, control.RouteTaskHistory, f.history)
	control.HandleStream(s, control.RouteRunFollow, f.follow)
	control.Handle(s, control.RoutePolicyEdit, f.editPolicy)
	control.Handle(s, control.RouteApply, f.apply)
	control.Handle(s, control.RouteReplicas, f.replicas)
	control.Handle(s, control.RouteReceiveHistory, f.received)
	control.HandleStream(s, control.RouteVerify, f.verify)
	control.HandleStream(s, control.RouteRestore, f.restore)
	control.Handle(s, control.RouteReplicaList, func(ctx context.Context, _ control.Where) ([]control.Replica, error) {
		return f.replicas(ctx, control.Where{})
	})
	control.Handle(s, control.RouteReplicaPath, f.locate)
	control.Handle(s, control.RouteReplicaDelete, f.delete)
	control.Handle(s, control.RouteConflicts, f.conflicts)
	control.Handle(s, control.RouteHistory, f.allHistory)
	control.HandleStream(s, control.RouteEvents, f.events)
	control.Handle(s, control.RouteDoctor, f.doctor)
	control.Handle(s, control.RouteStateCheck, f.checkState)
	control.Handle(s, control.RouteStateBackup, f.backUpState)
}

// noSpace is the error of a run that does not fit.
func noSpace() *problem.Error {
	return problem.Fail(problem.CodeNoSpace, "target", "nas-b", "pool", "tank", "free", "40.1 GiB", "need", "64.0 GiB",
		"reserve", "5%")
}

// errorRow returns the error that a name such as "row-4" selects, or nil.
func errorRow(name string) error {
	day := time.Date(2026, 11, 23, 9, 41, 0, 0, time.UTC)
	rows := map[string]*problem.Error{
		"4": problem.Fail(problem.CodeShareNotFound, "share", "photo", "appliance", "nas-a", "near", "photos"),
		"5": problem.Fail(problem.CodeNotASubvolume, "path", "/mnt2/tank/music"),
		"6": problem.Fail(problem.CodeNotBtrfs, "path", "/srv/data", "type", "ext4", "mounts", []string{"/mnt2/tank"}),
		"7": problem.Fail(problem.CodeApplianceNotFound, "appliance", "nas-d", "known", []string{"nas-a", "nas-b"}),
		"8": problem.Fail(problem.CodePoolNotFound, "target", "nas-b", "pool", "tank2", "pools", "tank, 2.1 TiB free"),
		"9": problem.Fail(problem.CodeNotGranted, "target", "nas-b", "source", "nas-a", "pool", "tank"),
		"10": problem.Fail(problem.CodeQuotaExceeded, "source", "nas-a", "target", "nas-b", "pool", "tank", "used",
			"1.98 of 2.0 TiB", "need", "64.0 GiB", "enough", "3T"),
		"13": problem.Fail(problem.CodeTaskExists, "share", "photos", "target", "nas-b", "pool", "tank", "task",
			"photos-nas-b", "since", time.Date(2026, 11, 11, 0, 0, 0, 0, time.UTC)),
		"15": problem.Fail(problem.CodeTaskDisabled, "task", "photos-nas-b"),
		"16": problem.Fail(problem.CodeInviteExpired, "inviter", "nas-a", "ago", quantity.InWords(4*time.Minute)),
		"17": problem.Fail(problem.CodeInviteUsed, "by", "Z4MDK7Q", "at", day.Format(time.DateTime), "place", "192.168.1.11"),
		"18": problem.Fail(problem.CodeInviteMismatch, "address", "192.168.1.10", "shown", "77KM3XA", "want", "QH3T6YP"),
		"19": problem.Fail(problem.CodeOtherMesh, "joiner", "nas-b", "members", 3, "inviter", "nas-a"),
		"20": problem.Fail(problem.CodeNameTaken, "name", "nas-b"),
		"21": problem.Fail(problem.CodePeerUnreachable, "appliance", "nas-b", "tried",
			"192.168.1.11:7945 (timeout 5s) nor 10.0.0.11:7945 (refused)"),
		"22": problem.Fail(problem.CodePeerRemoved, "appliance", "nas-c", "by", "nas-b", "since",
			time.Date(2026, 11, 20, 0, 0, 0, 0, time.UTC)),
		"23": problem.Fail(problem.CodeServiceOff, "target", "nas-b"),
		"24": problem.Fail(problem.CodeProtocolMismatch, "appliance", "nas-c", "theirs", 1, "ours", 2),
		"25": noSpace(),
		"26": problem.Fail(problem.CodeNoCommonSnapshot, "task", "photos-nas-b", "target", "nas-b", "need",
			quantity.IEC.Size(64*gib)),
		"27": problem.Fail(problem.CodeReplicaModified, "replica", "photos@nas-a", "target", "nas-b", "source", "nas-a",
			"task", "photos-nas-b"),
		"28": problem.Fail(problem.CodeReplicaPromoted, "replica", "photos@nas-a", "target", "nas-b", "source", "nas-a",
			"since", time.Date(2026, 11, 22, 0, 0, 0, 0, time.UTC)),
		"29": problem.Fail(problem.CodeShareExists, "share", "photos", "pool", "tank", "free", "photos-2"),
		"30": problem.Fail(problem.CodeSelfTarget, "appliance", "nas-a"),

		"clone":    problem.Fail(problem.CodeClonedIdentity, "here", "nas-a", "addresses", []string{"192.168.1.50:7945"}),
		"admitted": problem.Fail(problem.CodeNotAdmitted, "appliance", "nas-b", "by", "nas-c", "admitted", []string{"nas-d"}),
		"address": problem.Fail(problem.CodeAddressNotFound, "appliance", "nas-b", "address", "10.0.0.9:7945", "added",
			[]string{"10.0.0.11:7945"}),
		"form": problem.Fail(problem.CodeBadAddress, "address", "10.0.0"),
		"alone": problem.Fail(problem.CodeDiscoverFailed, "why",
			"no network interface is up that has an address and multicast"),
	}
	number, ok := strings.CutPrefix(name, "row-")
	if e := rows[number]; ok && e != nil {
		return e
	}
	return nil
}

func (f *fake) service(_ context.Context, r control.SetService) (control.ServiceChange, error) {
	if r.DryRun {
		return control.ServiceChange{Plan: &control.Plan{Would: "switch the replication service off"}}, nil
	}
	if r.On {
		return control.ServiceChange{On: true}, nil
	}
	return control.ServiceChange{CancelledRuns: 2}, nil
}

func (f *fake) allow(_ context.Context, r control.AllowPool) (control.GrantChange, error) {
	if err := errorRow(r.Appliance); err != nil {
		return control.GrantChange{}, err
	}
	if r.DryRun {
		return control.GrantChange{Plan: &control.Plan{Would: "let nas-b write into tank"}}, nil
	}
	g := &control.Grant{Appliance: r.Appliance, Shares: r.Shares, AllMembers: r.AllMembers}
	if r.AllMembers {
		r.Appliance = control.AllMembers
	}
	if r.QuotaBytes > 0 {
		g.QuotaBytes = &r.QuotaBytes
	}
	if r.MinKeepSeconds > 0 {
		g.MinKeepSeconds = &r.MinKeepSeconds
	}
	return control.GrantChange{Pool: r.Pool, Appliance: r.Appliance, Grant: g}, nil
}

func (f *fake) deny(_ context.Context, r control.DenyPool) (control.GrantChange, error) {
	if r.DryRun {
		return control.GrantChange{Plan: &control.Plan{Would: "no longer let nas-b write into tank"}}, nil
	}
	if r.AllMembers {
		return control.GrantChange{Pool: r.Pool, Withdrawn: &control.Grant{AllMembers: true, Except: []string{"nas-c"}}}, nil
	}
	return control.GrantChange{
		Pool: r.Pool, Appliance: r.Appliance, Unchanged: r.Appliance == "nas-c", StoppedRuns: 1,
		Replicas: 2,
	}, nil
}

// adopt answers as if the disk of tank had been replaced.
func (f *fake) adopt(_ context.Context, r control.AdoptPool) (control.PoolAdoption, error) {
	if err := errorRow(r.Pool); err != nil {
		return control.PoolAdoption{}, err
	}
	done := control.PoolAdoption{
		Appliance: "nas-a", Self: true, Name: r.Pool, Path: "/mnt2/" + r.Pool, UUID: "0b6d9c4e-8a53-4f0e-9d57-3a1c2e7f5b18",
	}
	if done.Unchanged = r.Pool == "usb"; r.DryRun && !done.Unchanged {
		done.Plan = &control.Plan{Would: "use the disk at /mnt2/tank as pool tank", Facts: []control.Fact{
			{Name: "disk", Text: "0b6d9c4e-8a53-4f0e-9d57-3a1c2e7f5b18, in which btrmesh has kept nothing"},
			{Name: "instead of", Text: "7e1f2a90-55b1-4c1d-8f7a-c0ffee5a1234, which would no longer be pool tank"},
			{Name: "task", Text: "vm-nas-b would send from it; what nas-b has of vm comes back with: sudo btrmesh restore vm-nas-b --as vm"},
			{Name: "grant", Text: "nas-b may write into it, and sends everything anew"},
		}}
	}
	return done, nil
}
