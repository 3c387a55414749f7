package web

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"btrmesh/mesh/control"
)

func (s *Server) replaceAppliance(r *http.Request) (*form, error) {
	sources, successors, err := s.replacementOptions(r.Context())
	var req control.ReplaceAppliance
	return &form{
		Title: "Replace a lost appliance", Button: "Replace", Danger: true,
		Intro: []string{"Do this on each appliance that holds its copies. You will be asked to confirm."},
		Fields: []*field{{
			Name: "lost", Label: "Lost appliance", Kind: selectField, Options: sources, read: into(&req.Appliance, required),
			Help: "Appliances that have copies here.", codes: []string{control.CodeReplicaNotFound},
		}, {
			Name: "successor", Label: "Successor", Kind: selectField, Options: successors, read: into(&req.Successor, verbatim),
			Help: "To reuse the old name, first replace without a successor. Then pair it and return here.",
		}},
		warn: func(ctx context.Context) ([]string, error) {
			check := req
			check.Dry = dryRun
			would, err := s.API.ReplaceAppliance(ctx, check)
			if err != nil {
				return nil, err
			}
			return []string{"This will " + would.Plan.Would + ". It cannot be undone."}, nil
		},
		submit: func(ctx context.Context) (outcome, error) {
			made, err := s.API.ReplaceAppliance(ctx, req)
			if made.Successor == "" {
				return done("Removed %s. Pair its successor, then choose Replace again.", made.Appliance), err
			}
			return done("Replaced %s. Next, choose Recover on the Places page of %s.", made.Appliance, made.Successor), err
		},
	}, err
}

// replacementOptions lists the sources of local replicas and the possible successors. The values are
// IDs, because a successor may have the name of the appliance that it replaces.
func (s *Server) replacementOptions(ctx context.Context) (sources, successors []option, err error) {
	replicas, err := s.API.Replicas(ctx, control.Where{})
	others, othersErr := s.otherAppliances(ctx)
	sources, successors = []option{{"", "Choose…"}}, []option{{"", "Not paired yet"}}
	for _, r := range replicas {
		source := option{r.SourceID.String(), r.Source + " (" + r.SourceID.Short() + ")"}
		if r.SourceID != s.API.Me && !slices.Contains(sources, source) {
			sources = append(sources, source)
		}
	}
	for _, a := range others {
		successors = append(successors, option{a.ID, a.Name})
	}
	return sources, successors, errors.Join(err, othersErr)
}

func (s *Server) recoverShares(r *http.Request) (*form, error) {
	pools, err := withoutVaults(s.API.LocalPools(r.Context()))
	var req control.Recover
	plan := func(ctx context.Context) ([]control.Fact, error) {
		p, err := s.API.RecoveryPlan(ctx, req)
		switch {
		case err != nil || len(p.Shares) > 0:
		case len(p.Gaps) > 0:
			err = control.Errorf(control.CodeRestoreIncomplete, "nothing to recover was found, but %s.", strings.Join(p.Warnings, "; "))
		default:
			err = control.Usage("there is nothing to recover. First choose Replace on each appliance that holds the copies, " +
				"or choose Recover from a vault.")
		}
		return s.describeRecovery(p), err
	}
	work := func(ctx context.Context, j *job) (outcome, error) {
		return done("Recovered the shares. Replication resumes now."), s.API.Recover(ctx, req, j.follow)
	}
	return &form{
		Title: "Recover onto " + s.API.Name(), Button: "Recover",
		Intro: []string{"This restores the shares, tasks and policies of the appliance that this one replaces."},
		Fields: withRestoreOptions(&req.AllowMissing, &req.SkipDamaged, &req.NoLimit, &field{
			Name: "pool", Label: "Pool", Kind: selectField, Options: s.poolOptions("Automatic", pools),
			Help: "Used if no pool here has the name of a share's old pool.", read: into(&req.Pool, verbatim),
		}),
		preview: plan,
		submit: func(ctx context.Context) (outcome, error) {
			if _, err := plan(ctx); err != nil {
				return outcome{}, err
			}
			return s.jobs.runAs(ctx, &job{Title: "Recovering the shares"}, work)
		},
	}, err
}

func (s *Server) describeRecovery(p control.RecoveryPlan) (facts []control.Fact) {
	for _, line := range s.style().Recovery(p)[1:] { // the first line is a heading
		facts = append(facts, control.Fact{Text: strings.TrimSpace(line)})
	}
	return facts
}
