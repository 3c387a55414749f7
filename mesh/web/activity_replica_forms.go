package web

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"path"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

func rescueName(share string) string { return path.Base(share) + "-rescue" }

func newShareField(proposal string, to *string) *form.Field {
	return &form.Field{
		Name: "as", Label: "Name of the new share", Value: proposal, Read: form.Into(to, form.Required),
		Codes: []string{problem.CodeShareExists, problem.CodeBadName},
	}
}

// restorePointField is a snapshotField that proposes the newest intact snapshot.
func (s *Server) restorePointField(snapshots []control.Snapshot, to *string) *form.Field {
	f := s.snapshotField(snapshots, to)
	f.Options = append([]form.Option{{Value: "", Label: "Newest intact"}}, f.Options...)
	return f
}

// withRestoreOptions adds the options of a restore for missing parts, damaged files and bandwidth.
func withRestoreOptions(allowMissing, skipDamaged, noLimit *bool, fields ...*form.Field) []*form.Field {
	return append(withTolerance(allowMissing, skipDamaged, fields...), noLimitField(noLimit))
}

// withTolerance adds the options for missing parts and damaged files.
func withTolerance(allowMissing, skipDamaged *bool, fields ...*form.Field) []*form.Field {
	return append(fields,
		form.Checkbox("allow_missing", "Leave nested subvolumes empty if no copy is found", allowMissing),
		form.Checkbox("skip_damaged", "Skip damaged files and list them", skipDamaged))
}

func noLimitField(to *bool) *form.Field {
	f := form.Checkbox("no_bwlimit", "Ignore the bandwidth limits of this appliance", to)
	f.Advanced = true
	return f
}

func (s *Server) restoreReplica(r *http.Request) (*form.Form, error) {
	replica, err := s.replicaOf(r)
	if err != nil {
		return nil, err
	}
	snapshots, err := s.API.Snapshots(r.Context(), control.ListSnapshots{Share: replica.Address})
	req := control.RestoreReplica{Replica: replica.Address}
	restore := func(ctx context.Context, _ *job) (form.Outcome, error) {
		made, err := s.API.RestoreReplica(ctx, req)
		made.Snapshot = "the restore point of " + s.locale().When(made.TakenAt) // its name is in UTC
		return form.Outcome{Notice: say.Restored(made), Hints: made.Next}, err
	}
	f := &form.Form{
		Title: "Restore " + s.locale().CopyName(replica.Name), Button: "Restore",
		Intro: []string{"This creates a writable copy in pool " + replica.Pool + ". It uses no extra space until you change it."},
		Fields: withRestoreOptions(&req.AllowMissing, &req.SkipDamaged, &req.NoLimit,
			s.restorePointField(snapshots, &req.Snapshot), newShareField(rescueName(replica.Share), &req.As)),
		PlanRestore: func(ctx context.Context) (*form.RestorePreview, error) {
			trial := req
			trial.Dry = dryRun
			would, err := s.API.RestoreReplica(ctx, trial)
			return s.locale().previewOf(would.Restore, would.Warning), err
		},
		Submit: func(ctx context.Context) (form.Outcome, error) { return restore(ctx, nil) },
	}
	if model.IsVault(replica.Pool) {
		f.Intro = []string{"This reads the files from " + poolPhrase(replica.Pool) + " into a new share."}
		f.Submit = func(ctx context.Context) (form.Outcome, error) {
			return s.jobs.runAs(ctx, &job{Title: "Restoring " + replica.Share}, restore)
		}
	}
	return f, err
}

func (s *Server) promoteReplica(r *http.Request) (*form.Form, error) {
	replica, err := s.replicaOf(r)
	if err != nil {
		return nil, err
	}
	req := control.PromoteReplica{Replica: replica.Address}
	name := newShareField(replica.Share, &req.As)
	f := &form.Form{
		Title: "Promote " + replica.Share + " to a live share on " + s.API.Name() + "?", Button: "Promote", Danger: true,
		Fields: append(withRestoreOptions(&req.AllowMissing, &req.SkipDamaged, &req.NoLimit, name), form.Confirmation(replica.Share)),
		Submit: func(ctx context.Context) (form.Outcome, error) {
			if !name.Edited {
				req.As = "" // the original name need not follow the rules for new names
			}
			made, err := s.API.PromoteReplica(ctx, req)
			hints := made.Next
			if !made.CopyHint.IsZero() {
				hints = append(hints, made.CopyHint.Intro("to give it a copy"))
			}
			return form.Outcome{Notice: s.plain(say.Promoted(made)), Hints: hints}, err
		},
	}
	would, err := s.API.PromoteReplica(r.Context(), control.PromoteReplica{Replica: replica.Address, Dry: dryRun})
	switch {
	case err == nil:
		f.Intro = s.locale().plainEach(s.style().Promotion(would, s.API.Now()))
		f.Fixed = s.locale().previewOf(would.Restore)
	case problem.AsError(err).Code == problem.CodeShareExists:
		f.Intro = []string{"Later changes on " + replica.Source + " will not be in it, and its runs will be refused."}
		name.Help = "The original name is taken. Choose another, or rename the existing share first."
	case slices.Contains([]string{problem.CodePartMissing, problem.CodeSnapshotDamaged, problem.CodeBadName}, problem.AsError(err).Code):
		f.Intro = s.locale().plainEach(append([]string{problem.AsError(err).Msg}, problem.AsError(err).Facts...))
	default:
		return nil, err
	}
	return f, nil
}

func (s *Server) reverseReplica(r *http.Request) (*form.Form, error) {
	replica, err := s.replicaOf(r)
	if err != nil {
		return nil, err
	}
	pools, err := withoutVaults(s.API.Pools(r.Context(), control.Where{On: replica.Source}))
	if err != nil { // the default pool needs no list
		s.Log.Debug("cannot list the source's pools", "source", replica.Source, "err", err)
	}
	req := control.ReverseReplica{Replica: replica.Address}
	return &form.Form{
		Title: "Send " + replica.Share + " back to " + replica.Source, Button: "Reverse",
		Intro: []string{"Only the changes since the promotion are sent. The original share is not modified."},
		Fields: []*form.Field{{
			Name: "pool", Label: "Pool on " + replica.Source, Kind: form.SelectField, Read: form.Into(&req.Pool, form.Verbatim),
			Options: s.poolOptions("Same pool as the original share", pools),
			Codes:   []string{problem.CodePoolNotFound, problem.CodeNotGranted},
		}, {
			Name: "every", Label: "Interval", Value: input.SecondsText(cmp.Or(replica.EverySeconds, defaultEverySeconds)),
			Read: form.Into(&req.EverySeconds, input.Every), Codes: []string{problem.CodeFrequencyTooSmall},
		}},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			made, err := s.API.ReverseReplica(ctx, req)
			if err != nil {
				return form.Outcome{}, err
			}
			return form.Outcome{Next: taskURL(made.Task.Name)}, nil
		},
	}, nil
}

func (s *Server) verifyReplica(r *http.Request) (*form.Form, error) {
	return s.verificationForm(&control.VerifyReplica{Replica: param(r, "replica")}), nil
}

func (s *Server) compareReplica(r *http.Request) (*form.Form, error) {
	req := &control.VerifyReplica{Replica: param(r, "replica"), Deep: true}
	f := s.verificationForm(req)
	f.Intro = []string{"This reads all data in the newest restore point and compares it with the share's appliance, which must be online."}
	f.Fields = []*form.Field{form.Checkbox("restored", "Test a restore, and compare the restored copy", &req.Restored)}
	f.Fields = append(f.Fields, form.Checkbox("allow_missing", "In that test, accept nested subvolumes without a copy", &req.AllowMissing))
	f.Fields = append(f.Fields, scopeFields(&req.VerifyScope)...)
	f.Fields = append(f.Fields, &form.Field{
		Name: "snapshot", Label: "Restore point to test", Advanced: true, Read: form.Into(&req.Snapshot, form.Trimmed),
		Help: "A name or time. An older restore point is read, but not compared.",
	})
	return f, nil
}

func scopeFields(scope *control.VerifyScope) []*form.Field {
	return []*form.Field{form.Checkbox("no_nested", "Leave out nested subvolumes", &scope.NoNested)}
}

func (s *Server) verificationForm(req *control.VerifyReplica) *form.Form {
	name := s.locale().CopyName(req.Replica)
	return &form.Form{Title: "Verify " + name, Button: "Verify", Submit: func(ctx context.Context) (form.Outcome, error) {
		return s.jobs.run(ctx, "Verifying "+name, verificationJob(s, req.Replica, s.API.VerifyReplica, *req))
	}}
}

func (s *Server) repairReplica(r *http.Request) (*form.Form, error) {
	req := control.RepairReplica{Replica: param(r, "replica")}
	name := s.locale().CopyName(req.Replica)
	return &form.Form{
		Title: "Repair " + name, Button: "Repair", Fields: scopeFields(&req.VerifyScope),
		Submit: func(ctx context.Context) (form.Outcome, error) {
			return s.jobs.run(ctx, "Repairing "+name, verificationJob(s, req.Replica, s.API.RepairReplica, req))
		},
	}, nil
}

// verificationJob follows an API call that verifies or repairs a replica.
func verificationJob[Req any](
	s *Server, replica string, call func(context.Context, Req, func(control.Operation) error) error, req Req,
) jobFunc {
	return func(ctx context.Context, j *job) (result form.Outcome, err error) {
		err = call(ctx, req, func(o control.Operation) error {
			if o.Verified != nil {
				result.Notice = s.plain(s.style().Verified(o))
				for _, spoilt := range o.Verified.Spoilt {
					result.Details = append(result.Details, spoilt.Text)
				}
			}
			return j.follow(o)
		})
		if err != nil && cancelledByUser(ctx) {
			cancel := control.VerifyReplica{Replica: replica, Cancel: true}
			err = cmp.Or(s.API.VerifyReplica(context.WithoutCancel(ctx), cancel, nil), err)
		}
		return result, err
	}
}

func (s *Server) deleteReplica(r *http.Request) (*form.Form, error) {
	address := param(r, "replica")
	would, err := s.API.DeleteReplica(r.Context(), control.DeleteReplica{Replica: address, Dry: dryRun})
	if err != nil {
		return nil, err
	}
	intro := []string{fmt.Sprintf("This permanently deletes %s from %s. The newest is from %s.",
		quantity.Count(would.Snapshots, "restore point"), poolPhrase(would.Pool), s.locale().When(would.TakenAt))}
	if would.LastCopy {
		intro = append(intro, "Warning: neither the share nor another copy that is as new was found.")
	}
	if warning := say.OnlyBackupOfIgnored(would); warning != "" {
		intro = append(intro, "Warning: "+warning+".")
	}
	intro = append(intro, s.locale().lostHistory(would.History)...)
	name := s.locale().CopyName(address)
	return &form.Form{
		Title: "Delete " + name + "?", Intro: intro, Button: "Delete copy", Danger: true,
		Fields: []*form.Field{form.Confirmation(address)},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			_, err := s.API.DeleteReplica(ctx, control.DeleteReplica{Replica: address})
			return form.Outcome{Notice: "Deleted " + name, Next: "/receive"}, err
		},
	}, nil
}

// acknowledge ends the alarm that the page shows, which is the earliest.
func (s *Server) acknowledge(r *http.Request) (*form.Form, error) {
	req := control.AcknowledgeReplica{Replica: param(r, "replica"), Snapshot: r.FormValue("alarm")}
	f := form.OneButton("End the warning", s.API.AcknowledgeReplica, req)
	f.Title = "End the warning about " + s.locale().CopyName(req.Replica) + " on " + s.API.Name() + "?"
	f.Intro = []string{"Restore what you need first. A restore point from before a mass change stays pinned for at least a week."}
	return f, nil
}
