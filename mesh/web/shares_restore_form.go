package web

import (
	"cmp"
	"context"
	"net/http"
	"path"
	"slices"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/form"
)

// restoreShare creates a new share from the share, task or replica of a request, or tests that.
func (s *Server) restoreShare(r *http.Request) (*form.Form, error) {
	name := cmp.Or(param(r, "share"), param(r, "replica"), param(r, "task"))
	of, err := s.subjectNamed(r.Context(), name)
	if err != nil {
		return nil, err
	}
	req := control.RestoreShare{Share: of.Address, Pool: param(r, "pool")}
	if of.Replica == nil && len(of.Tasks) > 0 { // a task also names a share that is gone or was renamed
		req.Share = of.Tasks[max(0, slices.IndexFunc(of.Tasks, func(t control.Task) bool { return t.Name == name }))].Name
	}
	snapshots, err := s.API.Snapshots(r.Context(), control.ListSnapshots{Share: req.Share})
	if err != nil {
		return nil, err
	}
	test := form.Checkbox("test", "Only test it: read the restored files, and delete them", &req.Test)
	fields := withRestoreOptions(&req.AllowMissing, &req.SkipDamaged, &req.NoLimit,
		s.restorePointField(snapshots, &req.At), newShareField(rescueName(of.Share), &req.As))
	return &form.Form{
		Title: "Restore " + of.Share, Button: "Restore", Fields: append(fields, test),
		Intro: []phrase.Text{"This creates a new share. The live share and its copies are not changed."},
		PlanRestore: func(ctx context.Context) (*form.RestorePreview, error) {
			trial := req
			trial.Test = false
			trial.Dry = dryRun
			var would job
			err := s.API.RestoreShare(ctx, trial, would.follow)
			return s.locale().previewOf(would.Operation().Restore, would.Operation().WarningList...), err
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			if req.Test {
				req.As = ""
				return s.jobs.run(ctx, "Testing a restore of "+of.Share, s.restoreJob(of, req))
			}
			return s.jobs.run(ctx, "Restoring "+of.Share+" as "+req.As, s.restoreJob(of, req))
		},
	}, nil
}

func (s *Server) restoreJob(of subject, req control.RestoreShare) jobFunc {
	return func(ctx context.Context, j *job) (form.Outcome, error) {
		err := s.API.RestoreShare(ctx, req, j.follow)
		done := j.Operation()
		switch {
		case err == nil && req.Test:
			return form.Done("%s can be restored. The test copy was deleted.", of.Share), nil
		case err == nil:
			return form.Done("Restored %s as %s in pool %s.", of.Share, req.As, done.Restore.Parts[0].Pool), nil
		case !cancelledByUser(ctx) || done.Attached:
			return form.Outcome{}, err
		case of.Replica != nil:
			return form.Outcome{}, s.cancelVerification(ctx, req.Share, err)
		}
		_, cancelErr := s.API.CancelTask(context.WithoutCancel(ctx), control.CancelTask{Task: req.Share})
		return form.Outcome{}, cmp.Or(cancelErr, err)
	}
}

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
