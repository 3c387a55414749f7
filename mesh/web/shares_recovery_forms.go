package web

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"btrmesh/files/ondisk"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/step"
	"btrmesh/mesh/cluster/owner"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/text/sharecount"
	"btrmesh/mesh/web/form"
)

func (s *Server) replaceAppliance(r *http.Request) (*form.Form, error) {
	sources, successors, err := s.replacementOptions(r.Context())
	var req control.ReplaceAppliance
	where := phrase.Text("Do this on each appliance that exchanged copies with it.")
	if owner.KeyOf(r.Context()) != nil {
		where = "Your other appliances follow this one."
	}
	return &form.Form{
		Title: "Replace a lost or reinstalled appliance", Button: "Replace", Danger: true,
		Intro: []phrase.Text{where + " You will be asked to confirm."},
		Fields: []*form.Field{{
			Name: "lost", Label: "Lost appliance", Kind: form.SelectField, Options: sources, Read: form.Into(&req.Appliance, form.Required),
			Help: "Appliances that have copies here, or receive copies from here.", Codes: []string{problem.CodeReplicaNotFound},
		}, {
			Name: "successor", Label: "Successor", Kind: form.SelectField, Options: successors, Read: form.Into(&req.Successor, form.Verbatim),
			Help: "If it is not paired yet, you get an invitation for it. It may have the old name.",
		}},
		Warn: func(ctx context.Context) ([]phrase.Text, error) {
			check := req
			check.Dry = dryRun
			would, err := s.API.ReplaceAppliance(ctx, check)
			if err != nil {
				return nil, err
			}
			return phrase.Each(s.replacementEffects(would)), nil
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			made, err := s.API.ReplaceAppliance(ctx, req)
			if err != nil {
				return form.Outcome{}, err
			}
			if made.Successor == "" {
				return s.inviteSuccessor(ctx, made)
			}
			lost := s.locale().Appliance(made.Appliance)
			result := form.Done("Replaced %s. Next, choose Recover on the Places page of %s.", lost, made.Successor)
			if len(made.Tasks) > 0 {
				result = form.Done("Replaced %s. Next, let %s accept the copies.", lost, made.Successor)
				result.Hints = hint.List{step.RecoverFrom(made.Sender).On(made.Successor)}
			}
			return withOthers(ctx, result, made.Others), nil
		},
	}, err
}

func (s *Server) replacementEffects(would control.Replacement) []string {
	successor := cmp.Or(would.Successor, "the appliance that uses the invitation")
	effects := []string{"This will remove " + would.Appliance + " from the mesh. It cannot be undone."}
	if len(would.Shares) > 0 {
		effects = append(effects, "The copies of its "+say.CountShares(would.Shares)+" then belong to "+successor+", which can read them.")
	}
	if len(would.Tasks) > 0 {
		effects = append(effects, "The copies that it received then go to "+successor+", with the same settings.")
	}
	elsewhere, _ := plannedOnOthers(s, would.Others, func(r control.Replacement) *control.Plan { return r.Plan })
	return append(effects, elsewhere...)
}

func (s *Server) inviteSuccessor(ctx context.Context, removed control.Replacement) (form.Outcome, error) {
	made, err := s.API.Invite(ctx, control.CreateInvite{Replaces: removed.ApplianceID})
	if err != nil {
		return form.Outcome{}, err
	}
	result := invitation("Removed "+removed.Appliance, made.Code, made.Address,
		"On its successor, choose “Recover from another appliance”, and paste this invitation within 15 minutes.")
	if made.Mine {
		result.Details = append(result.Details,
			"Tick “"+mineLabel+"” there, and give the owner's passphrase. It then replaces the lost one on all your appliances.")
	}
	return result, nil
}

// joinAsSuccessor pairs with the appliance that has the copies, and leads to the plan.
func (s *Server) joinAsSuccessor(r *http.Request) (*form.Form, error) {
	f, err := s.joinForm(r, func(joined control.Joined) string { return link("/", "do", "recover", "sender", joined.InviterID) })
	if err != nil {
		return nil, err
	}
	f.Title = "Recover from another appliance"
	f.Button = "Pair and show the plan"
	f.Intro = []phrase.Text{"On the other appliance, choose “It is lost” on the overview. That gives you the invitation."}
	pool := form.FieldNamed(f.Fields, "receive_into")
	if hasChoice := len(pool.Options) > 2 && form.FieldNamed(f.Fields, "mine") != nil; !hasChoice { // the recovery restores the grants
		f.Fields = slices.DeleteFunc(f.Fields, func(one *form.Field) bool { return one == pool })
		return f, nil
	}
	pool.Value = ""
	pool.Options[0].Label = "Choose…"
	pool.Help = "Only if this appliance is yours: the pool in which your others keep their copies."
	return f, nil
}

// replacementOptions lists the sources of local replicas, the targets, and the possible successors. The values are
// IDs, because a successor may have the name of the appliance that it replaces.
func (s *Server) replacementOptions(ctx context.Context) (sources, successors []form.Option, err error) {
	replicas, err := s.API.Replicas(ctx, control.Where{})
	others, othersErr := s.otherAppliances(ctx)
	sources, successors = []form.Option{{Value: "", Label: "Choose…"}}, []form.Option{{Value: "", Label: "Not paired yet"}}
	for _, r := range replicas {
		source := form.Option{Value: r.SourceID.String(), Label: r.Source + " (" + r.SourceID.Short() + ")"}
		if r.SourceID != s.API.Me && !slices.Contains(sources, source) {
			sources = append(sources, source)
		}
	}
	targets, targetsErr := s.API.ReplaceableTargets()
	for _, target := range targets {
		source := form.Option{Value: target.ID.String(), Label: target.Name + " (" + target.ID.Short() + ")"}
		if !slices.Contains(sources, source) {
			sources = append(sources, source)
		}
	}
	for _, a := range others {
		successors = append(successors, form.Option{Value: a.ID, Label: a.Name})
	}
	return sources, successors, errors.Join(err, othersErr, targetsErr)
}

// consentOf identifies the disks and settings that the user agrees to by submitting a plan.
func consentOf(p control.RecoveryPlan) string {
	return fmt.Sprint(p.Adopts) + cmp.Or(p.Settings, &control.RecoveredSettings{}).Digest
}

func (s *Server) recoverShares(r *http.Request) (*form.Form, error) {
	return s.recoverWith(r, control.RecoveryScope{Disk: param(r, "disk"), Sender: param(r, "sender")})
}

func (s *Server) recoverWith(r *http.Request, scope control.RecoveryScope) (*form.Form, error) {
	req := control.Recover{Scope: &scope}
	fields, err := s.recoveryFields(r.Context(), &req)
	f := &form.Form{
		Title: "Recover onto " + s.API.Name(), Button: "Recover", Fields: fields,
		Intro: []phrase.Text{"This restores the shares of a dead disk or a lost appliance, with their tasks and policies. It overwrites no file."},
	}
	f.PlanRestore = func(ctx context.Context) (*form.RestorePreview, error) {
		p, err := s.recoveryPlan(ctx, req)
		if err == nil {
			f.Previewed = consentOf(p)
		}
		preview := s.locale().previewOf(p.Restore, append(say.NewerSnapshots(p), p.Warnings...)...)
		s.locale().addRecoverySteps(preview, p)
		return preview, err
	}
	f.Submit = func(ctx context.Context) (form.Outcome, error) {
		p, err := s.recoveryPlan(ctx, req)
		if err != nil {
			return form.Outcome{}, err
		}
		req.Scope.Adopt = r.PostFormValue(form.PreviewedParam) == consentOf(p)
		if req.Scope.Adopt && p.Settings != nil {
			req.Scope.Settings = p.Settings.Digest
		}
		result := form.Done("Recovered the shares. Replication resumes now.")
		switch {
		case len(p.Shares) > 0:
		case len(p.Grants) > 0:
			result = form.Done("This appliance receives the copies of %s again.", p.Grants[0].Appliance)
		case len(p.Adopts) > 0:
			result = form.Done("The new disk is ready for the failback. No share had to be restored.")
		case p.Settings != nil:
			result = form.Done("No share had to be restored.")
		}
		return s.jobs.runAs(ctx, &job{Title: "Recovering the shares"}, func(ctx context.Context, j *job) (form.Outcome, error) {
			err := s.API.Recover(ctx, req, j.follow)
			if j.Operation().ReplicationWaits {
				return form.Done("Recovered the shares."), err
			}
			return result, err
		})
	}
	return f, err
}

// addRecoverySteps describes what a recovery does besides restoring the shares in the table.
func (l locale) addRecoverySteps(preview *form.RestorePreview, p control.RecoveryPlan) {
	var present, copied []control.RecoveredShare
	for _, share := range p.Shares {
		switch {
		case share.Problem != "":
			preview.Cautions = append(preview.Cautions, hint.Say("%s cannot be recovered: %s", share.Share, share.Problem))
			continue
		case share.From == "":
			present = append(present, share)
		}
		if len(share.Tasks) > 0 {
			copied = append(copied, share)
		}
	}
	add := func(format string, args ...any) { preview.Steps = append(preview.Steps, fmt.Sprintf(format, args...)) }
	if len(present) > 0 {
		add("Already here, and left unchanged: %s.", someNames(sharecount.Names(present, sharecount.OfRecovered)))
	}
	if len(copied) > 0 {
		add("Copying resumes for %s.", someNames(sharecount.Names(copied, sharecount.OfRecovered)))
	}
	for _, disk := range p.Adopts {
		add("The disk at %s is used as pool %s from now on.", disk.Path, disk.Pool)
	}
	for _, g := range p.Grants {
		add("%s may write into pool %s: %s.", g.Appliance, g.Pool, l.Terms(&g.Grant))
	}
	for _, name := range p.Policies {
		var rule phrase.Text
		if i := slices.IndexFunc(p.PolicyRules, func(policy control.Policy) bool { return policy.Name == name }); i >= 0 {
			rule = " " + l.describeRule(p.PolicyRules[i])
		}
		add("The policy %s comes back.%s", name, rule)
	}
	settings := cmp.Or(p.Settings, &control.RecoveredSettings{})
	for _, c := range settings.Channels {
		add("The alert channel %s (%s) comes back.", c.Name, c.Kind)
	}
	for _, f := range settings.Files {
		preview.Cautions = append(preview.Cautions, hint.Say("The vault also lists %s. Only root can restore it, in a terminal", f.Path))
	}
}

// describeRule states everything that a policy does, because it comes from another machine's records.
func (l locale) describeRule(p control.Policy) phrase.Text {
	shown := l.showPolicy(p)
	sentences := []phrase.Text{
		phrase.Of(shown.Selection), phrase.Sprintf("%s, %s", shown.Targets, l.Every(p.TaskSettings)),
		phrase.Sprintf("Each copy keeps %s", form.DescribeKeep(p.KeepTarget)),
	}
	usual := describeSettings(defaultSettings(false), false)
	for _, setting := range describeSettings(p.TaskSettings, false) {
		if !slices.Contains(usual, setting) && setting.Text.String() != form.DescribeKeep(p.KeepTarget) {
			sentences = append(sentences, phrase.Sprintf("%s: %s", setting.Name, setting.Text))
		}
	}
	if !p.Enabled {
		sentences = append(sentences, "It is switched off")
	}
	return phrase.Join(sentences, ". ") + "."
}

func (s *Server) recoveryFields(ctx context.Context, req *control.Recover) ([]*form.Field, error) {
	pools, err := withoutVaults(s.API.LocalPools(ctx))
	return withRestoreOptions(&req.AllowMissing, &req.SkipDamaged, &req.NoLimit, &form.Field{
		Name: "pool", Label: "Pool", Kind: form.SelectField, Options: s.poolOptions("Automatic", pools),
		Help: "Used if no pool here has the name of a share's old pool.", Read: form.Into(&req.Pool, form.Verbatim),
	}, &form.Field{
		Name: form.SharesParam, Label: "Only these shares", Kind: form.LinesField, Advanced: true, Read: form.Into(&req.Scope.Shares, form.Lines),
		Help: "One on each line, the most urgent first.", Codes: []string{problem.CodeShareNotFound},
	}), err
}

// recoveryPlan fails if there is nothing to recover.
func (s *Server) recoveryPlan(ctx context.Context, req control.Recover) (control.RecoveryPlan, error) {
	p, err := s.API.RecoveryPlan(ctx, req)
	switch {
	case err != nil || len(p.Shares) > 0 || len(p.Adopts) > 0 || len(p.Grants) > 0 || p.Settings != nil || req.Scope.Disk != "":
		return p, err
	case len(p.Gaps) > 0:
		var reasons []phrase.Text
		for _, warning := range p.Warnings {
			reasons = append(reasons, warning.Lead)
		}
		e := problem.Errorf(problem.CodeRestoreIncomplete, "nothing to recover was found, but %s.", phrase.Join(reasons, "; "))
		for _, gap := range p.Gaps {
			if !gap.Hint.IsZero() {
				e = e.Hint(gap.Hint)
			}
		}
		return p, e
	}
	return p, problem.Usage("there is nothing to recover. First choose “It is lost” on each appliance that holds the copies, " +
		"or choose Recover from a vault.")
}

// recoverFromDisk asks for a backup disk, and leads to the plan, or to the form for the key of its vault.
func (s *Server) recoverFromDisk(*http.Request) (*form.Form, error) {
	var dir string
	return &form.Form{
		Title: "Recover from a backup disk", Button: "Show the plan",
		Intro: []phrase.Text{"Mount the disk to which the lost appliance sent its copies. The recovery takes the disk over."},
		Fields: []*form.Field{{
			Name: "location", Label: "Mount point", Help: "For example /mnt/usb.", Read: form.Into(&dir, form.Required),
		}},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			found, err := s.API.DiskContents(ctx, dir)
			if err != nil {
				return form.Outcome{}, err
			}
			if found.Pool == nil && len(found.Vaults) > 0 {
				return form.Outcome{Next: link("/", "do", "recover-vault", "location", dir)}, nil
			}
			return form.Outcome{Next: link("/", "do", "recover", "disk", dir)}, nil
		},
	}, nil
}

func (s *Server) testRecovery(r *http.Request) (*form.Form, error) {
	req := control.Recover{Scope: &control.RecoveryScope{Place: param(r, "place")}}
	fields, err := s.recoveryFields(r.Context(), &req)
	a := &vaultAccess{isOptional: true}
	foreign := slices.Concat(a.locationFields(), []*form.Field{keyField("", form.Into(&a.Key, form.Trimmed))}, a.credentialFields())
	foreign[0].Help = "Only to test the vault or backup disk of another appliance. It is not taken over."
	for _, one := range foreign {
		one.Advanced = true
	}
	return &form.Form{
		Title:  "Test a recovery" + say.Prefixed(" from ", s.locale().Target(req.Scope.Place)),
		Button: "Start the test", Fields: append(fields, foreign...),
		Intro: []phrase.Text{
			"This restores every share from each place, one at a time, and discards it. Nothing else changes.",
			"It transfers all data, and needs free space for the largest share.",
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			found, err := s.API.DiskContents(ctx, a.Location)
			if err != nil {
				return form.Outcome{}, err
			}
			if found.Source(a.Key != "") == ondisk.FromPool {
				req.Scope.Disk = a.Location
			} else if a.Location != "" {
				req.Scope.Vault = new(a.request())
			}
			return s.jobs.runAs(ctx, &job{Title: "Testing a recovery"}, func(ctx context.Context, j *job) (form.Outcome, error) {
				return s.runRecoveryTest(ctx, j, req)
			})
		},
	}, err
}

func (s *Server) runRecoveryTest(ctx context.Context, j *job, req control.Recover) (form.Outcome, error) {
	result := form.Done("The recovery test has passed.")
	err := s.API.TestRecovery(ctx, req, func(test control.RecoveryTest) error {
		for _, place := range test.Places {
			result.Details = slices.Concat(result.Details, []phrase.Text{s.style().TestedPlace(place)}, place.Failures)
			result.Hints = append(result.Hints, place.Warnings...)
		}
		return j.follow(test.Operation)
	})
	return result, err
}
