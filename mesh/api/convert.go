package api

import (
	"context"
	"strings"

	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/commands/convert"
	"btrmesh/mesh/core/control"
)

// ConvertFolder turns a folder into a share.
func (a *API) ConvertFolder(ctx context.Context, req control.ConvertFolder) (control.Conversion, error) {
	r, err := a.svc.Conversions.Convert(ctx, req.Path, req.DryRun)
	if err != nil {
		return control.Conversion{}, err
	}
	done := control.Conversion{
		Pool: r.Pool.Name, Share: r.Name, Path: r.Path, Outer: r.Outer, Unchanged: r.Unchanged, Resumed: r.Resumed,
		Files: r.Files, Bytes: r.Bytes, LateChanges: r.Late, Conflicts: r.Conflicts, HasTask: r.HasTask,
	}
	switch {
	case !req.DryRun || r.Unchanged:
	case r.Resumed:
		done.Plan = req.Would("finish the conversion of %s", r.Path)
	default:
		done.Plan = req.Would("turn %s into the share %s", r.Path, r.Name)
		done.Plan.Facts = []control.Fact{
			{Name: "files", Text: phrase.Sprintf("%s; the conversion needs no space for their data", quantity.Count(r.Files, "file"))},
			{Name: "programs", Text: "those that keep one of its directories open must be restarted afterwards"},
		}
		if r.Outer != "" {
			done.Plan.Facts = append(done.Plan.Facts,
				control.Fact{Name: "copies", Text: phrase.Sprintf("it becomes a part of %s; %s", r.Outer, a.describeFutureCopies(r))},
				control.Fact{
					Name: "history", Text: phrase.Sprintf("older snapshots of %s keep its files, for a restore or a rollback of %s", r.Outer, r.Outer),
				},
			)
		}
	}
	return done, nil
}

// describeFutureCopies says which places would copy a new part.
func (a *API) describeFutureCopies(plan convert.Result) string {
	var places []string
	for _, t := range plan.Lacking {
		if t.LocalOnly {
			places = append(places, "the local snapshots")
		} else {
			places = append(places, a.Peers.NameOf(t.Target)+":"+t.TargetPool)
		}
	}
	switch {
	case len(places) > 0:
		return "it will no longer be copied to " + strings.Join(places, ", ") + ", until it has a task and room for all its data there"
	case plan.HasTask:
		return "pools receive its data again"
	default:
		return "nothing copies it"
	}
}
