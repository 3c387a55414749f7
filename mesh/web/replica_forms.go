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
)

func rescueName(share string) string { return path.Base(share) + "-rescue" }

func newShareField(proposal string, to *string) *field {
	return &field{
		Name: "as", Label: "Name of the new share", Value: proposal, read: into(to, required),
		codes: []string{problem.CodeShareExists, problem.CodeBadName},
	}
}

// restorePointField is a snapshotField that proposes the newest intact snapshot.
func (s *Server) restorePointField(snapshots []control.Snapshot, to *string) *field {
	f := s.snapshotField(snapshots, to)
	f.Options = append([]option{{"", "Newest intact"}}, f.Options...)
	return f
}

// withRestoreOptions adds the options of a restore for missing parts, damaged files and bandwidth.
func withRestoreOptions(allowMissing, skipDamaged, noLimit *bool, fields ...*field) []*field {
	return append(withTolerance(allowMissing, skipDamaged, fields...), noLimitField(noLimit))
}

// withTolerance adds the options for missing parts and damaged files.
func withTolerance(allowMissing, skipDamaged *bool, fields ...*field) []*field {
	return append(fields,
		checkbox("allow_missing", "Leave nested subvolumes empty if no copy is found", allowMissing),
		checkbox("skip_damaged", "Skip damaged files and list them", skipDamaged))
}

func noLimitField(to *bool) *field {
	f := checkbox("no_bwlimit", "Ignore the bandwidth limits of this appliance", to)
	f.Advanced = true
	return f
}

func (s *Server) restoreReplica(r *http.Request) (*form, error) {
	replica, err := s.replicaOf(r)
	if err != nil {
		return nil, err
	}
	snapshots, err := s.API.Snapshots(r.Context(), control.ListSnapshots{Share: replica.Address})
	req := control.RestoreReplica{Replica: replica.Address}
	restore := func(ctx context.Context, _ *job) (outcome, error) {
		made, err := s.API.RestoreReplica(ctx, req)
		made.Snapshot = "the restore point of " + s.locale().When(made.TakenAt) // its name is in UTC
		return outcome{Notice: say.Restored(made), Hints: made.Next.Commands()}, err
	}
	f := &form{
		Title: "Restore " + s.locale().CopyName(replica.Name), Button: "Restore",
		Intro: []string{"This creates a writable copy in pool " + replica.Pool + ". It uses no extra space until you change it."},
		Fields: withRestoreOptions(&req.AllowMissing, &req.SkipDamaged, &req.NoLimit,
			s.restorePointField(snapshots, &req.Snapshot), newShareField(rescueName(replica.Share), &req.As)),
		restore: func(ctx context.Context) (*restorePreview, error) {
			trial := req
			trial.Dry = dryRun
			would, err := s.API.RestoreReplica(ctx, trial)
			return s.locale().previewOf(would.Restore, would.Warning), err
		},
		submit: func(ctx context.Context) (outcome, error) { return restore(ctx, nil) },
	}
	if model.IsVault(replica.Pool) {
		f.Intro = []string{"This reads the files from " + poolPhrase(replica.Pool) + " into a new share."}
		f.submit = func(ctx context.Context) (outcome, error) {
			return s.jobs.runAs(ctx, &job{Title: "Restoring " + replica.Share}, restore)
		}
	}
	return f, err
}

func (s *Server) promoteReplica(r *http.Request) (*form, error) {
	replica, err := s.replicaOf(r)
	if err != nil {
		return nil, err
	}
	req := control.PromoteReplica{Replica: replica.Address}
	name := newShareField(replica.Share, &req.As)
	f := &form{
		Title: "Promote " + replica.Share + " to a live share on " + s.API.Name() + "?", Button: "Promote", Danger: true,
		Fields: append(withRestoreOptions(&req.AllowMissing, &req.SkipDamaged, &req.NoLimit, name), confirmation(replica.Share)),
		submit: func(ctx context.Context) (outcome, error) {
			if !name.edited {
				req.As = "" // the original name need not follow the rules for new names
			}
			made, err := s.API.PromoteReplica(ctx, req)
			hints := made.Next.Commands()
			if made.CopyHint != "" {
				hints = append(hints, "to give it a copy: "+made.CopyHint)
			}
			return outcome{Notice: s.plain(say.Promoted(made)), Hints: hints}, err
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

func (s *Server) reverseReplica(r *http.Request) (*form, error) {
	replica, err := s.replicaOf(r)
	if err != nil {
		return nil, err
	}
	pools, err := withoutVaults(s.API.Pools(r.Context(), control.Where{On: replica.Source}))
	if err != nil { // the default pool needs no list
		s.Log.Debug("cannot list the source's pools", "source", replica.Source, "err", err)
	}
	req := control.ReverseReplica{Replica: replica.Address}
	return &form{
		Title: "Send " + replica.Share + " back to " + replica.Source, Button: "Reverse",
		Intro: []string{"Only the changes since the promotion are sent. The original share is not modified."},
		Fields: []*field{{
			Name: "pool", Label: "Pool on " + replica.Source, Kind: selectField, read: into(&req.Pool, verbatim),
			Options: s.poolOptions("Same pool as the original share", pools),
			codes:   []string{problem.CodePoolNotFound, problem.CodeNotGranted},
		}, {
			Name: "every", Label: "Interval", Value: input.SecondsText(cmp.Or(replica.EverySeconds, defaultEverySeconds)),
			read: into(&req.EverySeconds, input.Every), codes: []string{problem.CodeFrequencyTooSmall},
		}},
		submit: func(ctx context.Context) (outcome, error) {
			made, err := s.API.ReverseReplica(ctx, req)
			if err != nil {
				return outcome{}, err
			}
			return outcome{next: taskURL(made.Task.Name)}, nil
		},
	}, nil
}

func (s *Server) verifyReplica(r *http.Request) (*form, error) {
	return s.verificationForm(&control.VerifyReplica{Replica: param(r, "replica")}), nil
}

func (s *Server) compareReplica(r *http.Request) (*form, error) {
	req := &control.VerifyReplica{Replica: param(r, "replica"), Deep: true}
	f := s.verificationForm(req)
	f.Intro = []string{"This reads all data in the newest restore point and compares it with the share's appliance, which must be online."}
	f.Fields = []*field{checkbox("restored", "Test a restore, and compare the restored copy", &req.Restored)}
	f.Fields = append(f.Fields, checkbox("allow_missing", "In that test, accept nested subvolumes without a copy", &req.AllowMissing))
	f.Fields = append(f.Fields, scopeFields(&req.VerifyScope)...)
	f.Fields = append(f.Fields, &field{
		Name: "snapshot", Label: "Restore point to test", Advanced: true, read: into(&req.Snapshot, trimmed),
		Help: "A name or time. An older restore point is read, but not compared.",
	})
	return f, nil
}

func scopeFields(scope *control.VerifyScope) []*field {
	return []*field{checkbox("no_nested", "Leave out nested subvolumes", &scope.NoNested)}
}

func (s *Server) verificationForm(req *control.VerifyReplica) *form {
	name := s.locale().CopyName(req.Replica)
	return &form{Title: "Verify " + name, Button: "Verify", submit: func(ctx context.Context) (outcome, error) {
		return s.jobs.run(ctx, "Verifying "+name, verificationJob(s, req.Replica, s.API.VerifyReplica, *req))
	}}
}

func (s *Server) repairReplica(r *http.Request) (*form, error) {
	req := control.RepairReplica{Replica: param(r, "replica")}
	name := s.locale().CopyName(req.Replica)
	return &form{
		Title: "Repair " + name, Button: "Repair", Fields: scopeFields(&req.VerifyScope),
		submit: func(ctx context.Context) (outcome, error) {
			return s.jobs.run(ctx, "Repairing "+name, verificationJob(s, req.Replica, s.API.RepairReplica, req))
		},
	}, nil
}

// verificationJob follows an API call that verifies or repairs a replica.
func verificationJob[Req any](
	s *Server, replica string, call func(context.Context, Req, func(control.Operation) error) error, req Req,
) jobFunc {
	return func(ctx context.Context, j *job) (result outcome, err error) {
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

func (s *Server) deleteReplica(r *http.Request) (*form, error) {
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
	return &form{
		Title: "Delete " + name + "?", Intro: intro, Button: "Delete copy", Danger: true,
		Fields: []*field{confirmation(address)},
		submit: func(ctx context.Context) (outcome, error) {
			_, err := s.API.DeleteReplica(ctx, control.DeleteReplica{Replica: address})
			return outcome{Notice: "Deleted " + name, next: "/receive"}, err
		},
	}, nil
}

// acknowledge ends the alarm that the page shows, which is the earliest.
func (s *Server) acknowledge(r *http.Request) (*form, error) {
	req := control.AcknowledgeReplica{Replica: param(r, "replica"), Snapshot: r.FormValue("alarm")}
	f := button("End the warning", s.API.AcknowledgeReplica, req)
	f.Title = "End the warning about " + s.locale().CopyName(req.Replica) + " on " + s.API.Name() + "?"
	f.Intro = []string{"Restore what you need first. A restore point from before a mass change stays pinned for at least a week."}
	return f, nil
}
