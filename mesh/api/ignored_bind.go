package api

import (
	"context"
	"strings"

	"btrmesh/internal/ignore"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
	"btrmesh/mesh/commands/manifest"
	"btrmesh/mesh/facts/ignored"
	"btrmesh/state/task"
)

// bindIgnored binds the patterns of a request to their shares, and returns the caveats about their paths.
func (a *API) bindIgnored(ctx context.Context, set *task.Patch) (caveats []phrase.Text, _ error) {
	set.IgnoreBindings = nil // only the daemon sets them
	var findings []ignored.Finding
	if set.Ignore != nil {
		bound, err := a.bindPatterns(ctx, *set.Ignore)
		if err != nil {
			return nil, err
		}
		set.Ignore = new(string(bound.Patterns))
		set.IgnoreBindings = &bound.Bindings
		findings = bound.Findings
	}
	if edit := set.EditIgnore; edit != nil {
		added, err := a.bindPatterns(ctx, edit.Add)
		if err != nil {
			return nil, err
		}
		removed, err := a.bindPatterns(ctx, edit.Remove) // they may have been stored in another spelling
		if err != nil {
			return nil, err
		}
		set.EditIgnore = &task.IgnoreEdit{
			Add: string(added.Patterns), Bindings: added.Bindings, Remove: edit.Remove + "\n" + string(removed.Patterns),
		}
		findings = append(findings, added.Findings...)
	}
	for _, f := range findings {
		caveats = append(caveats, describeFinding(f))
	}
	return caveats, nil
}

func (a *API) bindPatterns(ctx context.Context, text string) (ignored.Bound, error) {
	patterns, err := ignore.Parse(text)
	if err != nil {
		return ignored.Bound{}, problem.Usage("cannot ignore these files: %v.", err)
	}
	bound, err := ignored.Bind(ctx, a.Store, a.Engine.Pools, patterns)
	if err != nil {
		return ignored.Bound{}, err
	}
	if size := len(bound.Patterns) + len(bound.Bindings); size > ignored.MaxBoundBytes {
		return ignored.Bound{}, problem.Usage("cannot ignore these files: the patterns name too many shares.").
			Fact("a wildcard names several at once, as in /tank/*/cache")
	}
	return bound, nil
}

// bindIgnoredOf is like bindIgnored for the settings of a new task.
func (a *API) bindIgnoredOf(ctx context.Context, s *task.Settings) (caveats []phrase.Text, _ error) {
	set := task.Patch{Ignore: &s.Ignore}
	caveats, err := a.bindIgnored(ctx, &set)
	if err != nil {
		return nil, err
	}
	s.Ignore = *set.Ignore
	s.IgnoreBindings = *set.IgnoreBindings
	return caveats, nil
}

// bindIgnoredIn is like bindIgnored for all tables of a manifest. It adds the caveats to its warnings.
func (a *API) bindIgnoredIn(ctx context.Context, m *manifest.Manifest) error {
	type table struct {
		line int
		set  *task.Patch
	}
	var tables []table
	for i, t := range m.Tasks {
		tables = append(tables, table{t.Line, &m.Tasks[i].Set})
	}
	for i, p := range m.Policies {
		tables = append(tables, table{p.Line, &m.Policies[i].Set})
	}
	for i, p := range m.Places {
		tables = append(tables, table{p.Line, &m.Places[i].Set})
	}
	for i, e := range m.Exceptions {
		tables = append(tables, table{e.Line, &m.Exceptions[i].Set})
	}
	for _, t := range tables {
		caveats, err := a.bindIgnored(ctx, t.set)
		if err != nil {
			return manifest.At(t.line, err)
		}
		for _, caveat := range caveats {
			m.Warnings = append(m.Warnings, phrase.Sprintf("line %d: %s", t.line, caveat))
		}
	}
	return nil
}

func describeFinding(f ignored.Finding) phrase.Text {
	others := shell.Plain(strings.Join(f.Others, ", "))
	effect := "leaves out"
	if ignore.RuleOf(f.Pattern).IsException {
		effect = "keeps"
	}
	subject := "the pattern " + f.Pattern
	switch f.Kind {
	case ignored.Replaced:
		return phrase.Sprintf("%s leads into a share, so it is stored as %s and %s those files", subject, others, effect)
	case ignored.Extended:
		return phrase.Sprintf("%s begins with the name of a share, so %s is added and %s those files", subject, others, effect)
	case ignored.Widened:
		return phrase.Sprintf("%s is stored as %s, which keeps those files in every share", subject, others)
	case ignored.WholeShare:
		return phrase.Sprintf("%s names a whole share and leaves nothing out; %s instead",
			subject, phrase.Option("use --exclude "+shell.Operand(f.Others[0]), "leave out the share"))
	case ignored.LeadsElsewhere:
		return phrase.Sprintf("%s passes a link or mount in a share, and does not apply behind it; for those files, write %s",
			subject, others)
	case ignored.Namesakes:
		return phrase.Sprintf("%s keeps files only in its own share, and not in %s", subject, others)
	}
	return phrase.Of(subject)
}
