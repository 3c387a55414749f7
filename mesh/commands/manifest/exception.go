package manifest

import (
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/effective"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Exception is an [[exception]] table.
type Exception struct {
	Line              int
	Policy, Share, To string
	Set               task.Patch
}

func (e *Exception) set(f field) error {
	switch f.key {
	case "policy":
		e.Policy = f.text()
	case "share":
		e.Share = f.text()
	case "to":
		e.To = f.text()
	case "enabled":
		return f.unknown()
	default:
		return f.setting(&e.Set, nil)
	}
	return nil
}

// exception writes nothing for a history that the copy has kept, because the copy itself restores that.
func (d *document) exception(t state.Task, settings effective.Settings, nameOf func(certs.ID) string) {
	own := settings.From(effective.Exception)
	if len(own) == 0 || t.Unconfirmed {
		return
	}
	d.table("exception")
	put(d, "policy", t.Policy)
	put(d, "share", t.PoolName+":"+t.Share)
	put(d, "to", nameOf(t.Target)+":"+t.TargetPool)
	d.some(own, t.Settings)
}

// some writes the given settings, even if they are off.
func (d *document) some(settings []setting.Setting, values task.Settings) {
	for _, s := range settings {
		switch in := s.Input(values); in.Form {
		case setting.List:
			put(d, in.Name, append([]string{}, values.Filter().Patterns.List()...))
		case setting.Switch:
			put(d, in.Name, s.IsSet(values))
		default:
			put(d, in.Name, in.Text(values))
		}
	}
}

// withTablesFor returns the policies of m, and an empty table for each other existing policy that an exception names.
func (p *planner) withTablesFor(m Manifest) ([]Policy, error) {
	tables := slices.Clone(m.Policies)
	for _, e := range m.Exceptions {
		switch {
		case e.Policy == "" || e.Share == "" || e.Set == (task.Patch{}):
			return nil, At(e.Line, problem.Usage("an exception needs a policy, a share and a setting."))
		case slices.ContainsFunc(tables, func(table Policy) bool { return table.Name == e.Policy }):
		case !p.preview.Has(e.Policy):
			return nil, At(e.Line, fail.PolicyNotFound(e.Policy))
		default:
			tables = append(tables, Policy{Line: e.Line, Name: e.Policy})
		}
	}
	return tables, nil
}

// exceptionsOf returns the tables for a policy, and what they resolve to.
func (p *planner) exceptionsOf(name string) (tables []Exception, resolved []policy.Exception, _ error) {
	for _, e := range p.exceptions {
		if e.Policy != name {
			continue
		}
		one := policy.Exception{Share: e.Share, Set: e.Set}
		if e.To != "" {
			places, err := p.names.Targets([]string{e.To})
			if err != nil {
				return nil, nil, At(e.Line, err)
			}
			one.Place = places[0]
		}
		tables = append(tables, e)
		resolved = append(resolved, one)
	}
	return tables, resolved, nil
}

// unmatched returns the exceptions that concern no copy. A dry run cannot tell for the policies that it would change.
func (p *planner) unmatched(policies []Policy, dry bool) (list []Exception, _ error) {
	for _, table := range policies {
		isChanged := func(s step) bool { return s.change.Policy != nil && s.change.Policy.Name == table.Name }
		tables, resolved, err := p.exceptionsOf(table.Name)
		if err != nil {
			return nil, err
		}
		if len(tables) == 0 || (dry && slices.ContainsFunc(p.steps, isChanged)) {
			continue
		}
		indexes, err := p.Policies.Unmatched(table.Name, resolved)
		if err != nil {
			return nil, err
		}
		for _, i := range indexes {
			list = append(list, tables[i])
		}
	}
	return list, nil
}
