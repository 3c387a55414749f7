package api

import (
	"context"

	"btrmesh/mesh/control"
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
			{Name: "files", Text: control.Count(r.Files, "file") + "; the conversion needs no space for their data"},
			{Name: "programs", Text: "those that keep one of its directories open must be restarted afterwards"},
		}
		if r.Outer != "" {
			done.Plan.Facts = append(done.Plan.Facts,
				control.Fact{Name: "copies", Text: "it becomes a part of " + r.Outer + "; pools receive its data again"},
				control.Fact{Name: "history", Text: "older snapshots of " + r.Outer + " keep its files, but a rollback cannot return to them"},
			)
		}
	}
	return done, nil
}
