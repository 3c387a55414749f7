package ownersim

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"btrmesh/mesh/core/control"
)

func (s *sim) execAppliance(ctx context.Context, c command) error {
	n := c.on
	if c.allMembers {
		return s.execAllMembers(ctx, c)
	}
	switch c.verb {
	case "pool allow":
		return s.execAllow(ctx, c)
	case "pool deny":
		delete(n.grants, grantID{c.object, c.operand})
		if pool := n.open[c.object]; pool != nil {
			pool.denied[c.operand] = true
		}
		return errorOf(call(ctx, n, control.RoutePoolDeny, c.object, control.DenyPool{Appliance: c.operand}))
	case "pool adopt":
		return errorOf(call(ctx, n, control.RoutePoolAdopt, c.object, control.AdoptPool{}))
	case "service on", "service off":
		n.serviceOff = c.verb == "service off"
		return errorOf(call(ctx, n, control.RouteService, "", control.SetService{On: !n.serviceOff}))
	case "appliance remove":
		s.endTasksTo(n, c.object) //nolint:contextcheck // the oracle must outlive a command that is cut short
		return errorOf(call(ctx, n, control.RouteApplianceRemove, c.object, control.RemoveAppliance{Lost: c.lost}))
	case "appliance replace":
		return s.execReplace(ctx, c)
	case "appliance trust":
		n.accepted[c.object] = true
		return errorOf(call(ctx, n, control.RouteTrust, c.object, control.TrustAppliance{Undo: c.undo}))
	case "appliance drain":
		n.draining[c.object] = !c.undo
		if c.to != "" {
			n.accepted[c.to] = true
		}
		n.releaseTasks()
		return errorOf(call(ctx, n, control.RouteDrain, c.object, control.DrainAppliance{To: c.to, Undo: c.undo}))
	case "appliance site":
		return errorOf(call(ctx, n, control.RouteSiteSet, "", control.Site{Site: c.object}))
	case "recover":
		return s.execRecover(ctx, c)
	case "file restore":
		return s.execRestoreFile(ctx, c)
	}
	return s.unknown(c)
}

// releaseTasks notes that btrmesh may archive the tasks that the owner added.
func (c *configuration) releaseTasks() {
	for name, setting := range c.tasks {
		setting.byHand = false
		c.tasks[name] = setting
	}
}

func (s *sim) execAllow(ctx context.Context, c command) error {
	id := grantID{c.object, c.operand}
	c.on.granted[id] = true
	req := control.AllowPool{Appliance: c.operand, QuotaBytes: c.grant.quotaBytes, MinKeepSeconds: c.grant.minKeepSeconds}
	if _, err := call(ctx, c.on, control.RoutePoolAllow, c.object, req); err != nil {
		return err
	}
	s.observe()
	old, _ := c.on.grantOf(id)
	if pool := c.on.open[id.pool]; pool != nil {
		delete(pool.denied, id.source)
	}
	c.on.grants[id] = grant{cmp.Or(c.grant.quotaBytes, old.quotaBytes), cmp.Or(c.grant.minKeepSeconds, old.minKeepSeconds)}
	return nil
}

// execReplace expects a successor without a grant to inherit that of the lost appliance, in the pools that hold its replicas.
func (s *sim) execReplace(ctx context.Context, c command) error {
	replaced, err := call(ctx, c.on, control.RouteApplianceReplace, c.object, control.ReplaceAppliance{Successor: c.operand})
	if err != nil {
		return err
	}
	c.object = replaced.Appliance // a hint gives its ID instead of its name

	holds := map[string]bool{} // by pool
	for _, v := range s.disks {
		if v.on == c.on && v.Replica != "" && v.sender() == c.object {
			holds[v.pool] = true
		}
	}
	c.on.heirs[c.object] = c.operand
	for i, v := range s.disks {
		s.disks[i].Replica = v.on.presentName(v.Replica)
	}
	for _, pool := range []string{Pool, USB} {
		heir := grantID{pool, c.operand}
		inherited, had := c.on.grantOf(grantID{pool, c.object})
		bothCovered := c.on.isCovered(grantID{pool, c.object}) && c.on.isCovered(heir)
		if !had || !holds[pool] || bothCovered || c.operand == c.on.Name() {
			continue
		}
		if own, has := c.on.grants[heir]; has { // it keeps its terms, but cannot prune the history sooner
			own.minKeepSeconds = max(own.minKeepSeconds, inherited.minKeepSeconds)
			inherited = own
		}
		c.on.grants[heir] = inherited
		c.on.granted[heir] = true
	}
	return nil
}

func (s *sim) execPolicy(ctx context.Context, c command) error {
	switch c.verb {
	case "policy add":
		return s.execSetPolicy(ctx, c, control.RoutePolicyAdd)
	case "policy edit":
		return s.execSetPolicy(ctx, c, control.RoutePolicyEdit)
	case "policy enable", "policy disable":
		s.stopProtecting(c.on)
		req := control.SetPolicy{Name: c.object, Enabled: new(c.verb == "policy enable")}
		return errorOf(call(ctx, c.on, control.RoutePolicyEdit, "", req))
	case "policy remove":
		s.stopProtecting(c.on)
		if c.object == policyName {
			c.on.policy = nil
		}
		return errorOf(call(ctx, c.on, control.RoutePolicyRemove, c.object, control.RemovePolicy{KeepTasks: c.keep}))
	}
	return s.unknown(c)
}

func (s *sim) execSetPolicy(ctx context.Context, c command, route control.Route[control.SetPolicy, control.PolicyChange]) error {
	n := c.on
	req := control.SetPolicy{Name: c.object, All: c.all, Shares: c.shares, Exclude: c.exclude, Copies: c.copies, Set: patchOf(c)}
	if slices.Equal(c.exclude, []string{"off"}) {
		req.Exclude = []string{}
	}
	if c.to != "" {
		req.To = []string{c.to}
		n.accepted[c.to] = true
	}
	s.acceptGrantors(n)
	for _, name := range c.shares {
		s.adopt(n, name)
	}
	if _, err := call(ctx, n, route, "", req); err != nil {
		return err
	}
	maps.DeleteFunc(n.tasks, func(_ string, t taskSetting) bool { return !t.byHand && c.settings != control.TaskSettings{} })
	if c.object != policyName {
		return nil
	}
	n.policy = cmp.Or(n.policy, &policy{})
	n.policy.copies = cmp.Or(c.copies, n.policy.copies)
	if req.Exclude != nil {
		n.policy.exclude = req.Exclude
	}
	for _, share := range filter(s.disks.shares(n), func(v volume) bool { return n.excludes(v.Path) }) {
		s.waived[share.family] = true
		delete(s.protected, share.UUID)
		delete(s.homes, share.UUID)
	}
	return nil
}

// pair lets joiner join the mesh of inviter and receive its shares, as in the quick start.
func (s *sim) pair(inviter, joiner *node) {
	s.note(joiner, "pair with %s", inviter.Name())
	invite, err := call(s.t.Context(), inviter, control.RouteInvite, "", control.CreateInvite{})
	s.must(err)
	if s.outsider != nil {
		s.sleep(time.Second) // the code travels to the other home
	}
	req := control.JoinMesh{Code: invite.Code, Address: s.addressOf(inviter), ReceiveInto: Pool}
	s.must(errorOf(call(s.t.Context(), joiner, control.RouteJoin, "", req)))
	inviter.accepted[joiner.Name()] = true
	joiner.accepted[inviter.Name()] = true
	joiner.grants[grantID{Pool, inviter.Name()}] = grant{}
	joiner.granted[grantID{Pool, inviter.Name()}] = true
}

// reapply expects the exported configuration to apply without a change.
func (s *sim) reapply() bool {
	s.note(s.at, "export and apply the configuration")
	exported, err := call(s.t.Context(), s.at, control.RouteExport, "", control.None{})
	s.must(err)
	applied, err := call(s.t.Context(), s.at, control.RouteApply, "", control.Apply{TOML: exported})
	s.must(err)
	if applied.Changed {
		s.fail("the exported configuration changed %v:\n%s", applied.Changes, exported)
	}
	return true
}

// dismissNotices hides all notices, which must not hide a problem.
func (s *sim) dismissNotices() bool {
	notices, err := call(s.t.Context(), s.at, control.RouteNotices, "", control.None{})
	s.must(err)
	for _, notice := range notices {
		s.note(s.at, "dismiss the notice %s", notice.Code)
		req := control.DismissNotice{Code: notice.Code, Subject: notice.Subject}
		s.must(errorOf(call(s.t.Context(), s.at, control.RouteNoticeDismiss, "", req)))
	}
	return len(notices) > 0
}

// endTasksTo notes that the removal of a place also archives the tasks that the owner has added for it.
func (s *sim) endTasksTo(n *node, target string) {
	for _, t := range s.listTasks(n) {
		if want, isKnown := n.tasks[t.Name]; isKnown && t.Target == target {
			want.byHand = false
			n.tasks[t.Name] = want
		}
	}
}
