package api

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/stall"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/mesh/replication/places"
	"btrmesh/mesh/text/apiview"
	"btrmesh/mesh/text/glossary"
	"btrmesh/mesh/text/warning"
	"btrmesh/state"
)

// filterStatus returns the parts of st that concern one appliance.
func filterStatus(st control.Status, given string) (control.Status, error) {
	about, err := problem.Find("appliance", given, st.Appliances, func(p control.Appliance) string { return p.Name })
	if err != nil {
		return st, err
	}
	name := about.Name
	all := len(st.Appliances)
	st.Appliances = seq.Filter(st.Appliances, func(p control.Appliance) bool { return p.Name == name })
	st.OmittedAppliances = int64(all - len(st.Appliances))
	st.Send = seq.Filter(st.Send, func(t control.Task) bool { return t.Target == name })
	st.Receive = seq.Filter(st.Receive, func(r control.Replica) bool { return r.Source == name })
	st.Pools = seq.Filter(st.Pools, func(p control.Pool) bool { return p.Appliance == name })
	st.PlaceProgress = seq.Filter(st.PlaceProgress, func(p control.PlaceProgress) bool { return p.Source == name || p.Appliance == name })
	st.Disks = seq.Filter(st.Disks, func(d control.Disk) bool { return d.Appliance == name })
	st.MeshTasks = seq.Filter(st.MeshTasks, func(t control.MeshTask) bool {
		return t.Appliance == name || t.Target == name
	})
	st.Warnings = seq.Filter(st.Warnings, func(c control.Condition) bool {
		switch of, _, _ := strings.Cut(c.Code, "."); of {
		case "appliance", "clock":
			return c.Subject == name
		case "task":
			return slices.ContainsFunc(st.Send, func(t control.Task) bool { return t.Name == c.Subject })
		}
		return true
	})
	return st, nil
}

// Status returns an overview of this appliance and its mesh.
func (a *API) Status(ctx context.Context, req control.StatusRequest) (control.Status, error) {
	a.svc.VaultJobs.Refresh(ctx)
	st, err := a.status(ctx, req, a.Peers.Others())
	if err != nil {
		return st, err
	}
	a.askForGrants(ctx, st.Send)
	if control.AccessOf(ctx) >= control.Change && !req.NoFileNames {
		st = warning.WithFileNames(st)
	}
	return st, nil
}

// askForGrants queries the targets that have refused a task for lack of a grant. If one has given it since,
// the task runs now, and its warning does not have to wait for the periodic query.
func (a *API) askForGrants(ctx context.Context, tasks []control.Task) {
	hasRefused := func(m certs.Member) bool {
		return slices.ContainsFunc(tasks, func(t control.Task) bool {
			return t.Enabled && t.Code == problem.CodeNotGranted && t.Target == a.Peers.NameOf(m.ID)
		})
	}
	a.Peers.AskMembers(ctx, seq.Filter(a.Peers.Others(), hasRefused))
}

// PassiveStatus is like Status, but sends no request to a vault, which may be billed. Nor does it ask other members for their
// unprotected shares.
func (a *API) PassiveStatus(ctx context.Context, req control.StatusRequest) (control.Status, error) {
	return a.status(ctx, req, nil)
}

// status returns the overview, with the unprotected shares of this appliance and of the members in listed.
func (a *API) status(ctx context.Context, req control.StatusRequest, listed []certs.Member) (control.Status, error) {
	ctx = stall.Hurry(ctx)
	st, err := a.unfilteredStatus(ctx, listed)
	if err != nil {
		return st, err
	}
	st.Warnings, err = a.svc.Warnings.WithoutDismissed(st.Warnings)
	if err != nil {
		return st, err
	}
	shares, err := a.subjectOfStatus(ctx, st, req)
	if err != nil {
		return st, err
	}
	if req.Appliance != "" && len(shares) == 0 {
		if st, err = filterStatus(st, req.Appliance); err != nil {
			return st, err
		}
	}
	st.Causes, err = a.causes(st.Warnings)
	if err != nil || len(shares) == 0 {
		return st, err
	}
	return a.statusOfShares(ctx, st, shares)
}

func (a *API) unfilteredStatus(ctx context.Context, listed []certs.Member) (control.Status, error) {
	var st control.Status
	var there []control.Pool
	var sharesThere []control.Share
	var g sync.WaitGroup
	g.Go(func() { sharesThere = survey(ctx, a, listed, places.Request{Section: places.Shares}, markShare) })
	g.Go(func() { there = survey(ctx, a, a.Peers.Others(), places.Request{Section: places.Pools}, markPool) })
	g.Go(func() {
		st.MeshTasks = survey(ctx, a, a.Peers.Others(), places.Request{Section: places.Tasks},
			func(t *control.MeshTask, of string, at time.Time) {
				t.Appliance, t.AsOf = of, at
			})
	})
	here, poolsErr := a.LocalPools(ctx)
	checked, checkErr := a.svc.Warnings.Check(ctx, peers.SurveyTime)
	g.Wait()
	replicas, replicasErr := a.localReplicas(ctx)
	node, nodeErr := a.Node()
	if err := errors.Join(poolsErr, checkErr, replicasErr, nodeErr); err != nil {
		return st, err
	}
	st.Node, st.Appliances, st.Send, st.Receive = node, checked.Appliances, checked.Tasks, replicas
	st.Pools = slices.Concat(here, there)
	st.RecoveryTests = checked.RecoveryTests
	st.PlaceProgress = a.placeProgress(st.MeshTasks)
	st.Progress = apiview.TotalProgress(st.PlaceProgress)
	st.Held, st.Duplicates = a.HeldRemovals(), a.svc.View.Duplicates()
	for _, p := range checked.Shares {
		st.Protection = append(st.Protection, a.svc.View.Protection(p))
	}
	for _, d := range checked.Disks {
		disk := a.svc.View.Disk(d)
		disk.HasShares = slices.ContainsFunc(st.Protection, func(p control.Protection) bool {
			return p.Appliance == disk.Appliance && p.Pool == disk.Pool
		})
		st.Disks = append(st.Disks, disk)
	}
	shares := a.sharesWith(ctx, st.Send)
	st.Destinations = a.destinationsBeside(shares)
	removed, err := a.removedVaultNotes(ctx)
	if err != nil {
		return st, err
	}
	var offered []string // the directories of vaults
	for _, note := range removed {
		offered = append(offered, note.Subject)
	}
	if len(st.Send) == 0 { // it may be the successor of a lost appliance
		st.FoundVaults = slices.DeleteFunc(a.foreignVaults(ctx, st.Destinations), func(dir string) bool { return slices.Contains(offered, dir) })
	}
	vaults, err := a.knownVaults(st.Send)
	if err != nil {
		return st, err
	}
	st.Vaults = vaults
	untrusted, err := a.untrustedNotes()
	if err != nil {
		return st, err
	}
	st.Verdict = a.verdict(checked, st, shares)
	st.Unprotected = append(unprotectedShares(st, st.Node.Appliance, shares), unprotectedElsewhere(st, sharesThere)...)
	tested, err := a.LastRestoreTest()
	if err != nil {
		return st, err
	}
	if tested.TestedAt.After(st.Verdict.RestoreTestedAt) {
		st.Verdict.RestoreTestedAt = tested.TestedAt
	}
	tasks, err := state.Read(a.Store, (*state.Tx).Tasks)
	if err != nil {
		return st, err
	}
	policies, err := state.Read(a.Store, (*state.Tx).Policies)
	if err != nil {
		return st, err
	}
	returned, err := a.returnedDiskNotes(st.Send)
	if err != nil {
		return st, err
	}
	st.Warnings = slices.Concat(checked.Conditions, untrusted, a.transientNotes(shares), a.withheldNotes(),
		a.firstStepNotes(st, len(policies) > 0), foreignVaultNotes(st.FoundVaults), returned,
		removed, a.leftVaultNotes(ctx, append(offered, st.FoundVaults...)), a.doubledVaultNotes(policies, tasks))
	for _, p := range here { // some conditions are detected only by reading the pool
		isNew := func(c control.Condition) bool {
			return !slices.ContainsFunc(checked.Conditions, func(w control.Condition) bool {
				return warning.SameCondition(w, c)
			})
		}
		st.Warnings = append(st.Warnings, seq.Filter(p.Warnings, isNew)...)
	}
	uncopied, err := a.uncopiedNotes(ctx, st, offered, len(policies) > 0)
	if err != nil {
		return st, err
	}
	st.Warnings = warning.WorstFirst(append(st.Warnings, uncopied...))
	return st, nil
}

// Node describes the running daemon.
func (a *API) Node() (control.Node, error) {
	on, err := a.Store.ServiceOn()
	return control.Node{
		Appliance: a.Name(), ID: a.Me.String(), Version: a.Build, UptimeSeconds: time.Since(a.Started).Seconds(),
		Port: int64(a.Peers.Port), ServiceOn: on,
	}, err
}

// verdict adds the facts about this appliance to the headline.
func (a *API) verdict(checked warning.Result, st control.Status, shares []control.Share) control.Verdict {
	assessed := checked.Shares
	v := apiview.Verdict(assessed)
	v.Headline = apiview.Headline(assessed)
	if len(assessed) == 0 && len(a.svc.Inventory.Current().Copies()) > 0 {
		v.Text = "no share is being replicated; the earlier copies are kept"
	}
	v = a.svc.View.WithPaused(v, assessed, checked.Paused)
	isHandedOver := func(c control.Condition) bool { return c.Code == warncode.ShareHandedOver }
	if len(assessed) == 0 && slices.ContainsFunc(checked.Conditions, isHandedOver) {
		v.Text = "the replicated shares are read-only until a failover or failback completes their handover"
		hasLeftTop := func(m sharetree.Move) bool { return m.ShareName == btrfs.TopName }
		if slices.ContainsFunc(sharetree.Of(a.svc.Inventory.Current()).Moves(), hasLeftTop) { // it stays writable
			v.Text = "the replicated shares must not be changed until a failover or failback completes their handover"
		}
	}
	v.WorstLagSeconds = worstLag(st.Send)
	for _, r := range st.Receive {
		if r.RestoredAt.After(v.RestoreTestedAt) {
			v.RestoreTestedAt = r.RestoredAt
		}
	}
	for _, s := range shares {
		copies := func(t control.Task) bool { return t.Enabled && !t.LocalOnly && t.Pool == s.Pool && t.Share == s.Name }
		if s.System || slices.ContainsFunc(st.Send, copies) {
			continue
		}
		v.WithoutTask = append(v.WithoutTask, s.Pool+":"+s.Name)
		if s.LeftOut {
			v.LeftOut = append(v.LeftOut, s.Pool+":"+s.Name)
		}
	}
	if len(v.WithoutTask) > 0 {
		v.PartOf = rootsOfParts(shares)
	}
	return v
}

// rootsOfParts returns the value of control.Verdict.PartOf.
func rootsOfParts(shares []control.Share) map[string]string {
	shares = seq.Filter(shares, func(s control.Share) bool { return !s.System })
	roots := map[string]string{}
	for _, root := range sharetree.Arrange(shares, func(s control.Share) (string, string) { return s.Pool, s.Name }).Roots() {
		for _, part := range root.Inside() {
			roots[part.Pool+":"+part.Name] = root.Name
		}
	}
	return roots
}

// Conditions returns the warnings of the last check.
func (a *API) Conditions() []control.Condition { return a.svc.Warnings.Conditions() }

// IsHealthy reports whether a monitor may hear that all is well. That takes a recent check.
func (a *API) IsHealthy() bool {
	return !a.svc.Warnings.Stale() && !slices.ContainsFunc(a.Conditions(), control.Condition.FailsProbes)
}

// Address returns where other appliances reach this one; it is empty without a network.
func (a *API) Address() string { return a.svc.View.Address() }

// Glossary returns the names in the mesh.
func (a *API) Glossary() glossary.Glossary { return a.svc.View.Glossary() }

// HeldRemovals lists the removals that wait for the operator's decision.
func (a *API) HeldRemovals() []control.HeldRemoval { return a.svc.View.HeldRemovals() }

// CheckState reads the entire state store and returns an error if it is corrupt.
func (a *API) CheckState(context.Context, control.None) (control.StateCheck, error) {
	done, err := a.Store.Check()
	if err != nil {
		return control.StateCheck{}, fail.StateDamaged(a.Name(), err)
	}
	return control.StateCheck{Entries: int64(done.Entries), Bytes: done.Bytes}, nil
}

// BackUpState returns the state as one file, with the appliance's key unless the request declines it.
func (a *API) BackUpState(_ context.Context, req control.BackUpState) (b control.StateBackup, err error) {
	var key []byte
	if req.WithKey == nil || *req.WithKey {
		if key, err = os.ReadFile(a.KeyFile); err != nil {
			return b, fmt.Errorf("back up the state: %w", err)
		}
	}
	b.Content, err = a.Store.Backup(key)
	return b, err
}
