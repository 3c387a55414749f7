package web

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

// spacePlace is a pool or a vault on the page about space.
type spacePlace struct {
	control.VaultSpace
	Vault string // empty for a pool
}

func (s *Server) space(r *http.Request) (any, error) {
	share := param(r, "share")
	pools, err := s.API.Space(r.Context(), control.SpaceRequest{Share: share})
	if err != nil {
		return nil, err
	}
	places := make([]spacePlace, len(pools))
	for i, pool := range pools {
		places[i].PoolSpace = pool
		if vault, isVault := model.VaultOf(pool.Pool); isVault {
			known, err := s.API.KnownVault(r.Context(), control.MeasureVault{Vault: vault, Share: share})
			if err != nil {
				return nil, err
			}
			places[i] = spacePlace{known, vault}
		}
	}
	return places, nil
}

func (s *Server) measureVault(r *http.Request) (*form.Form, error) {
	vault := param(r, "vault")
	measure := func(ctx context.Context, j *job) (form.Outcome, error) {
		result := form.Outcome{Notice: phrase.Sprintf("Measured the history in vault %s", vault)}
		err := s.API.MeasureVault(ctx, control.MeasureVault{Vault: vault}, func(v control.VaultSpace) error {
			j.bytes.Store(v.MeasuredBytes)
			if v.Measured {
				result.Details = []phrase.Text{phrase.Of(s.locale().historyTotal(v.Uses))}
			}
			return nil
		})
		return result, err
	}
	return &form.Form{Title: "Measure the history in vault " + vault, Button: "Measure", Submit: func(ctx context.Context) (form.Outcome, error) {
		return s.jobs.run(ctx, "Measuring the history in vault "+vault, measure)
	}}, nil
}

func (l locale) historyTotal(uses []control.SpaceUse) string {
	var used, newest int64
	for _, use := range uses {
		used += use.UsedBytes
		newest += use.NewestBytes()
	}
	return "The newest files use " + l.Amount(newest) + ", and the history " + l.Amount(used-newest) + "."
}

// SpaceOutlook says when a pool will be full.
func (l locale) SpaceOutlook(p control.PoolSpace) string {
	text, _ := l.fillOutlook(p.Trend, p.FullAt)
	return text
}

// holdWords translates the reasons for which data is kept.
var holdWords = map[string]string{
	"live": "current files", "other_subvolume": "snapshots of other tools", "newest": "the newest restore point",
	"pinned": "pinned restore points", "before_rollback": "the state before a rollback", "guard": "the state before a mass change",
	"protected": "restore points in use", "unsent": "restore points not yet copied", "retention": "older restore points",
	"deleted_files": "recently deleted files", "checkpoint": "an interrupted transfer",
}

// KeptAs lists what the data of a share or copy consists of.
func (l locale) KeptAs(use control.SpaceUse) (parts []string) {
	for _, hold := range use.HeldBy {
		parts = append(parts, l.Amount(hold.Bytes)+": "+cmp.Or(holdWords[hold.Reason], hold.Reason))
	}
	if use.SharedBytes > 0 {
		parts = append(parts, "Also uses "+l.Amount(use.SharedBytes)+" that is counted for others")
	}
	if !use.ExpiresAt.IsZero() {
		parts = append(parts, "Deleted on "+l.Date(use.ExpiresAt)+", unless its transfer resumes")
	}
	return parts
}

// Freeing says what a deletion removes, and how much space that frees.
func (l locale) Freeing(o control.SpaceOption) string {
	what := "the read-only share and its restore points"
	switch o.Action {
	case control.DeleteOld:
		what = l.Count(o.Snapshots, "old restore point")
		if o.Unsent > 0 {
			what += ", " + l.Number(o.Unsent) + " not yet copied"
		}
	case control.DeletePinned:
		what = "the pinned restore point from " + l.When(o.TakenAt)
	case control.DeleteWholeReplica:
		what = "the whole copy"
	}
	return l.Amount(o.FreesBytes) + ": " + what
}

// FreeingURL returns the page on which a deletion can be reviewed.
func (locale) FreeingURL(o control.SpaceOption) string {
	switch o.Action {
	case control.DeleteOld:
		return link("/space", "do", "delete-older", "share", o.Subject, "before", o.Snapshot)
	case control.DeleteWholeReplica:
		return link("/space", "do", "delete-replica", "replica", o.Subject)
	}
	return link("/snapshots", "share", o.Subject)
}

func (s *Server) purge(r *http.Request) (*form.Form, error) {
	plan, err := s.API.Purge(r.Context(), control.Purge{Dry: dryRun})
	if err != nil {
		return nil, err
	}
	if plan.Blocked {
		return nil, plan.Error
	}
	intro := slices.Concat([]phrase.Text{"This permanently removes all restore points and copies, and stops all replication."},
		factLines(say.Purged(plan)), phrase.Each(say.AfterPurge(plan)))
	if plan.Error != nil {
		intro = append(intro, phrase.Each(s.locale().plainEach(plan.Error.Facts))...)
	}
	return &form.Form{
		Title: "Remove all of btrmesh's data from " + plan.Appliance + "?", Intro: intro, Button: "Remove all data", Danger: true,
		Fields: []*form.Field{form.Confirmation(plan.Appliance)},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			purged, err := s.API.Purge(ctx, control.Purge{})
			if err != nil {
				return form.Outcome{}, err
			}
			if purged.Error != nil {
				return form.Outcome{}, purged.Error
			}
			return form.Outcome{
				Notice: phrase.Sprintf("Removed all of btrmesh's data from %s", purged.Appliance), Details: phrase.Each(say.AfterPurge(purged)),
			}, nil
		},
	}, nil
}
