package web

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/web/form"
)

// verifyCopies verifies the copies of a share, one replica, or everything.
func (s *Server) verifyCopies(r *http.Request) (*form.Form, error) {
	req := control.Verify{Share: cmp.Or(param(r, "replica"), param(r, "share"))}
	name := "all copies"
	intro := "Each pool reads all of its restore points, and compares the newest with the share. A vault's newest is downloaded for that."
	fields := scopeFields(&req.VerifyScope)
	var isQuick bool
	if req.Share != "" {
		of, err := s.subjectNamed(r.Context(), req.Share)
		if err != nil {
			return nil, err
		}
		name = "the copies of " + of.Share
		if of.Replica != nil {
			name = s.locale().CopyName(req.Share)
			intro = "This reads all restore points. If the share's appliance is online, it also compares the newest with the share."
			fields = append(fields, form.Checkbox("quick", "Only check the records of the restore points, and read no files", &isQuick))
		}
	}
	return &form.Form{
		Title: "Verify " + name, Button: "Verify", Intro: []phrase.Text{phrase.Of(intro)}, Fields: fields,
		Submit: func(ctx context.Context) (form.Outcome, error) {
			req.Deep = new(!isQuick)
			return s.jobs.run(ctx, "Verifying "+name, s.verificationJob(req))
		},
	}, nil
}

func (s *Server) verificationJob(req control.Verify) jobFunc {
	return func(ctx context.Context, j *job) (form.Outcome, error) {
		var copies []control.VerifiedCopy
		err := s.API.Verify(ctx, req, func(v control.Verified) error {
			copies = v.Copies
			return j.follow(v.Operation)
		})
		if err != nil && cancelledByUser(ctx) {
			return form.Outcome{}, s.cancelVerification(ctx, req.Share, err)
		}
		var lines []phrase.Text
		for _, c := range copies {
			lines = append(lines, phrase.Of(s.plain(s.style().VerifiedCopy(c, s.locale().Place(c.Appliance, c.Pool)))))
			for _, altered := range cmp.Or(c.Verified, &control.Verification{}).Altered {
				lines = append(lines, altered.Text)
			}
		}
		if err == nil {
			return form.Outcome{Notice: "The verification found no damage.", Details: lines}, nil
		}
		failure := *problem.AsError(err)
		if len(copies) > 1 {
			failure.Facts = slices.Concat(failure.Facts, lines)
		}
		return form.Outcome{}, &failure
	}
}

// cancelVerification stops the work that a cancelled job has followed. It returns the error of that job, unless it fails itself.
func (s *Server) cancelVerification(ctx context.Context, share string, cause error) error {
	ignore := func(control.Verified) error { return nil }
	return cmp.Or(s.API.Verify(context.WithoutCancel(ctx), control.Verify{Share: share, Cancel: true}, ignore), cause)
}

func (s *Server) repairReplica(r *http.Request) (*form.Form, error) {
	req := control.RepairReplica{Replica: param(r, "replica")}
	name := s.locale().CopyName(req.Replica)
	repair := func(ctx context.Context, j *job) (form.Outcome, error) {
		err := s.API.RepairReplica(ctx, req, j.follow)
		switch {
		case err != nil && cancelledByUser(ctx):
			return form.Outcome{}, s.cancelVerification(ctx, req.Replica, err)
		case err != nil:
			return form.Outcome{}, err
		}
		result := form.Outcome{Notice: phrase.Of(s.plain(s.style().Verified(j.Operation())))}
		for _, altered := range j.Operation().Verified.Altered {
			result.Details = append(result.Details, altered.Text)
		}
		return result, nil
	}
	return &form.Form{
		Title: "Repair " + name, Button: "Repair", Fields: scopeFields(&req.VerifyScope),
		Submit: func(ctx context.Context) (form.Outcome, error) { return s.jobs.run(ctx, "Repairing "+name, repair) },
	}, nil
}

func scopeFields(scope *control.VerifyScope) []*form.Field {
	return []*form.Field{form.Checkbox("no_nested", "Leave out nested subvolumes", &scope.NoNested)}
}
