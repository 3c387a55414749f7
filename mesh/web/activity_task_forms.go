package web

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/fail"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
	"btrmesh/state/task"
)

// withTask looks up the task of a request for a form that shows its details.
func withTask(
	build func(*Server, context.Context, control.Task) (*form.Form, error),
) func(*Server, *http.Request) (*form.Form, error) {
	return func(s *Server, r *http.Request) (*form.Form, error) {
		t, err := s.API.Task(r.Context(), control.TaskRequest{Task: param(r, "task")})
		if err != nil {
			return nil, err
		}
		return build(s, r.Context(), t)
	}
}

func (s *Server) enableTask(r *http.Request) (*form.Form, error) {
	return form.OneButton("Enable the task", s.API.EnableTask, control.TaskRequest{Task: param(r, "task")}), nil
}

func (s *Server) disableTask(r *http.Request) (*form.Form, error) {
	return form.OneButton("Disable the task", s.API.DisableTask, control.DisableTask{Task: param(r, "task")}), nil
}

func (s *Server) runTask(r *http.Request) (*form.Form, error) {
	return form.OneButton("Run now", s.API.RunTask, control.RunTask{Task: param(r, "task")}), nil
}

func (s *Server) runFull(r *http.Request) (*form.Form, error) {
	f := form.OneButton("Send in full", s.API.RunTask, control.RunTask{Task: param(r, "task"), Full: true})
	f.Intro = []phrase.Text{"This sends the whole share again. The target needs space for another complete copy."}
	return f, nil
}

func (s *Server) cancelTask(r *http.Request) (*form.Form, error) {
	return form.OneButton("Cancel the run", s.API.CancelTask, control.CancelTask{Task: param(r, "task")}), nil
}

func (s *Server) editTask(_ context.Context, t control.Task) (*form.Form, error) {
	l := s.locale()
	settings := editSettings(t.TaskSettings, t.LocalOnly)
	if model.IsVault(t.TargetPool) {
		settings.offerIgnore()
	}
	edit := func(ctx context.Context, dry control.Dry) (control.TaskChange, error) {
		if settings.patch == (task.Patch{}) {
			return control.TaskChange{Unchanged: true}, nil
		}
		patch, err := json.Marshal(settings.patch)
		if err != nil {
			return control.TaskChange{}, err
		}
		return s.API.EditTask(ctx, control.EditTask{Task: t.Name, Set: patch, Dry: dry})
	}
	return &form.Form{
		Title: "Settings of " + t.Name, Button: "Save", Edits: true, Fields: settings.choices(l),
		Intro: []phrase.Text{phrase.Sprintf("These settings apply only to %s.", l.taskScope(t))},
		DryRun: func(ctx context.Context) ([]control.Fact, error) {
			change, err := edit(ctx, dryRun)
			if change.Unchanged {
				return nothingChanges(), err
			}
			leftOut := append(say.IgnoredFiles(change.Ignored, l.Amount), say.Warnings(change.Caveats)...)
			facts := l.changeFacts(change.History)
			if change.History == nil {
				facts = l.retentionFacts(settings.settings(), t.LocalOnly)
			}
			if wanted := settings.settings(); wanted.KeepTarget != t.KeepTarget {
				facts = append(facts, control.Fact{Name: "kept in each copy", Text: phrase.Of(l.outlook(wanted.KeepTarget, wanted))})
			}
			return append(facts, leftOut...), err
		},
		Warn: func(ctx context.Context) ([]phrase.Text, error) {
			change, err := edit(ctx, dryRun)
			return phrase.Each(s.locale().pruningWarnings(change.History.Pruning())), err
		},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			change, err := edit(ctx, control.Dry{})
			if change.Unchanged {
				return form.Done("Nothing changed."), err
			}
			return form.Outcome{Notice: "Saved the settings", Details: factLines(change.Changes)}, err
		},
	}, nil
}

// taskScope names the restore points that a task keeps.
func (l locale) taskScope(t control.Task) string {
	if t.LocalOnly {
		return "the local restore points of " + t.Share
	}
	return "the copy of " + t.Share + " in " + l.Destination(t)
}

func (s *Server) renameTask(_ context.Context, t control.Task) (*form.Form, error) {
	req := control.RenameTask{Task: t.Name}
	return &form.Form{
		Title: "Rename " + t.Name, Button: "Rename", Edits: true,
		Fields: []*form.Field{{
			Name: "name", Label: "Task name", Value: t.Name, Read: form.Into(&req.Name, form.Required),
			Codes: []string{problem.CodeBadName, problem.CodeTaskExists},
		}},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			_, err := s.API.RenameTask(ctx, req)
			return form.Outcome{Notice: phrase.Sprintf("Renamed %s to %s", t.Name, req.Name), Next: taskURL(req.Name)}, err
		},
	}, nil
}

// archiveTask archives one task, or all tasks of a share.
func (s *Server) archiveTask(r *http.Request) (*form.Form, error) {
	t, err := s.API.Task(r.Context(), control.TaskRequest{Task: param(r, "task")})
	names := fail.TasksOfShare(err)
	intro := "The tasks stop and are hidden. Their history, restore points and copies are kept. Enable them to bring them back."
	if len(names) == 0 {
		if err != nil {
			return nil, err
		}
		names = []string{t.Name}
		intro = "The task stops and is hidden. Its history, restore points and copy are kept. Enable it to bring it back."
	}
	would, err := s.API.ArchiveTask(r.Context(), control.TaskRequest{Task: names[0], Dry: dryRun})
	if err == nil && len(would.Nested) > 0 { // the submission reports an error
		intro += " The tasks of its nested subvolumes stop too."
	}
	return &form.Form{
		Title: "Archive " + strings.Join(names, " and ") + "?", Button: "Archive", Intro: []phrase.Text{phrase.Of(intro)},
		Submit: func(ctx context.Context) (form.Outcome, error) {
			for _, name := range names {
				if _, err := s.API.ArchiveTask(ctx, control.TaskRequest{Task: name}); err != nil {
					return form.Outcome{}, err
				}
			}
			return form.Outcome{}, nil
		},
	}, nil
}

func (s *Server) releaseTask(_ context.Context, t control.Task) (*form.Form, error) {
	f := form.OneButton("Delete local restore points", s.API.DisableTask, control.DisableTask{Task: t.Name, Release: true})
	f.Title, f.Danger, f.Fields = "Disable "+t.Name+" and delete its local restore points?", true, []*form.Field{form.Confirmation(t.Name)}
	f.Intro = []phrase.Text{"The copy is not changed. If you enable the task again, it sends the whole share."}
	if t.LocalOnly {
		f.Intro = []phrase.Text{"This task makes no copy, so its restore points are lost."}
	}
	return f, nil
}
