package web

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"btrmesh/internal/ignore"
	"btrmesh/internal/phrase"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
	"btrmesh/mesh/web/remedy"
	"btrmesh/state/task"
)

// clutter lists the patterns that can be ticked.
var clutter = []form.Option{
	{Value: ".recycle", Label: "Samba's recycle bins (.recycle)"},
	{Value: `\#recycle`, Label: "Synology's recycle bins (#recycle)"},
	{Value: "$RECYCLE.BIN", Label: "Windows recycle bins ($RECYCLE.BIN)"},
	{Value: ".Trash-*", Label: "Linux wastebaskets (.Trash-*)"},
	{Value: "@eaDir", Label: "Synology's thumbnails (@eaDir)"},
	{Value: "Thumbs.db", Label: "Windows thumbnails (Thumbs.db)"},
	{Value: "node_modules", Label: "JavaScript packages (node_modules)"},
	{Value: remedy.CachesOption, Label: "Folders that are tagged as caches (CACHEDIR.TAG)"},
}

// offerIgnore adds the field for the files that a vault leaves out, and returns it.
func (e *settingsEditor) offerIgnore() *form.Field {
	rules := e.current.Filter().Patterns.List()
	if e.current.IgnoreCaches {
		rules = append(rules, remedy.CachesOption)
	}
	// The ticked patterns come first, so that the typed ones can make exceptions.
	position := func(rule string) int {
		return slices.IndexFunc(append(slices.Clip(clutter), form.Option{Value: rule}), func(o form.Option) bool { return o.Value == rule })
	}
	slices.SortStableFunc(rules, func(a, b string) int { return position(a) - position(b) })
	f := &form.Field{
		Name: "ignore", Label: setting.Ignore.Label, Help: setting.Ignore.Help, Kind: form.PickField, Value: strings.Join(rules, "\n"),
		Group: &form.PickGroup{Other: "Other patterns, one per line", Offered: clutter, IsOrdered: true, ParseNames: form.Lines},
	}
	f.Read = func(what, text string) error {
		if !f.Edited {
			return nil
		}
		if text == off { // as a hint gives it
			f.Value = ""
		}
		given := strings.Split(text, "\n")
		e.patch.IgnoreCaches = new(slices.Contains(given, remedy.CachesOption))
		patterns := seq.Filter(given, func(rule string) bool { return rule != remedy.CachesOption })
		return setting.Ignore.Read(&e.patch, what, strings.Join(patterns, "\n"))
	}
	e.fields = append(e.fields, f)
	return f
}

// ignoreFacts describes the patterns among some settings, if there are any.
func ignoreFacts(settings task.Settings) []control.Fact {
	if !settings.IgnoresFiles() {
		return nil
	}
	return []control.Fact{{Name: setting.Ignore.Label, Text: phrase.Of(settings.Filter().String())}}
}

// ignoreOwner is the task or policy whose patterns a form edits.
type ignoreOwner struct {
	scope    string
	settings task.Settings
	edit     func(context.Context, task.Patch, control.Dry) ([]control.Fact, error)
}

// ignoreFiles edits the files that the vault of a task leaves out. The parameter "folder" proposes an absolute path.
func (s *Server) ignoreFiles(r *http.Request) (*form.Form, error) {
	return withTask(func(s *Server, ctx context.Context, t control.Task) (*form.Form, error) {
		owner, err := s.ignoreOwnerOf(ctx, t)
		if err != nil {
			return nil, err
		}
		e := &settingsEditor{current: withFolderIgnored(owner.settings, param(r, "folder"))}
		edit := func(ctx context.Context, dry control.Dry) ([]control.Fact, error) {
			wanted := e.settings()
			return owner.edit(ctx, task.Patch{Ignore: &wanted.Ignore, IgnoreCaches: &wanted.IgnoreCaches}, dry)
		}
		return &form.Form{
			Title: "Leave files out of " + strings.Replace(t.TargetPool, "/", " ", 1), Button: "Save", Edits: true,
			Fields: []*form.Field{e.offerIgnore()},
			Intro:  []phrase.Text{phrase.Sprintf("This applies to new copies of %s. Existing restore points keep their files.", owner.scope)},
			DryRun: func(ctx context.Context) ([]control.Fact, error) { return edit(ctx, dryRun) },
			Submit: func(ctx context.Context) (form.Outcome, error) {
				facts, err := edit(ctx, control.Dry{})
				return form.Outcome{Notice: "Saved the files to leave out", Details: factLines(facts)}, err
			},
		}, nil
	})(s, r)
}

func withFolderIgnored(settings task.Settings, folder string) task.Settings {
	pattern := ignore.Line(ignore.Literal(shell.UnescapePath(folder)))
	if folder != "" && !slices.Contains(settings.Filter().Patterns.List(), pattern) {
		settings.Ignore += "\n" + pattern
	}
	return settings
}

// ignoreOwnerOf prefers the policy of t, which also has its nested subvolumes. A policy that names a pool has no patterns.
func (s *Server) ignoreOwnerOf(ctx context.Context, t control.Task) (ignoreOwner, error) {
	policies, err := s.API.Policies(ctx, control.None{})
	if err != nil {
		return ignoreOwner{}, err
	}
	describe := func(files *control.IgnoredFiles, caveats []phrase.Text) []control.Fact {
		return append(say.IgnoredFiles(files, s.locale().Amount), say.Warnings(caveats)...)
	}
	for _, p := range policies {
		if p.Name != t.Policy || p.Filter() != t.Filter() || len(seq.Filter(p.To, setting.IsVaultTarget)) != int(p.Copies) {
			continue
		}
		edit := func(ctx context.Context, patch task.Patch, dry control.Dry) ([]control.Fact, error) {
			change, err := s.API.EditPolicy(ctx, control.SetPolicy{Name: p.Name, Set: patch, Dry: dry})
			return describe(change.Ignored, change.Caveats), err
		}
		return ignoreOwner{"all shares of the policy " + p.Name, p.TaskSettings, edit}, nil
	}
	return ignoreOwner{t.Share, t.TaskSettings, func(ctx context.Context, patch task.Patch, dry control.Dry) ([]control.Fact, error) {
		set, err := json.Marshal(patch)
		if err != nil {
			return nil, err
		}
		change, err := s.API.EditTask(ctx, control.EditTask{Task: t.Name, Set: set, Dry: dry})
		return describe(change.Ignored, change.Caveats), err
	}}, nil
}
