// Package manifest exports the settings of an appliance as a TOML document, and applies such a document. It has no secrets.
// Keys and values are those of the corresponding flags.
package manifest

import (
	"cmp"
	"slices"
	"strings"

	"btrmesh/certs"
	"btrmesh/internal/parse"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/textfile"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/commands/pooladmin"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/core/setting"
	"btrmesh/state/task"
)

// Manifest is a parsed document.
type Manifest struct {
	Grants     []Grant
	Tasks      []Task
	Policies   []Policy
	Places     []Place
	Exceptions []Exception
	Appliances []Appliance
	Options    []Options
	Warnings   []phrase.Text // about values that are likely mistakes
}

// Appliance is an [[appliance]] table: the owner's decisions about another member as a holder.
type Appliance struct {
	Line      int
	Name      string
	ID        certs.ID // zero if not given
	Trusted   *bool    // nil if not given
	Drained   *bool    // nil if not given
	Recovered bool     // policies name it only because a recovery did, which implies no trust

	options []field
}

// Grant is a [[grant]] table.
type Grant struct {
	Line            int
	Pool, Appliance string
	AllMembers      bool
	Except          []string // the members that a grant for all leaves out
	pooladmin.Terms
}

// Policy is a [[policy]] table.
type Policy struct {
	Line int
	To   []string // APPLIANCE or APPLIANCE:POOL
	policy.Request
}

// Task is a [[task]] table.
type Task struct {
	Line                  int
	Name, Share, To, Pool string
	LocalOnly             bool
	Enabled               *bool // nil if not given
	Parts                 tasks.Parts
	Set                   task.Patch
}

// Parse reads a document. Its errors begin with a line number.
func Parse(text string) (Manifest, error) {
	var m Manifest
	text = textfile.Decode([]byte(text)) // a client of the API may have left the byte order mark
	tables, err := readTables(text)
	if err != nil {
		return m, err
	}
	defaults := defaultsOf(text)
	for _, t := range tables {
		var set func(field) error
		switch t.kind {
		case "grant":
			m.Grants = append(m.Grants, Grant{Line: t.line})
			set = m.Grants[len(m.Grants)-1].set
		case "task":
			m.Tasks = append(m.Tasks, Task{Line: t.line, Set: defaults})
			set = m.Tasks[len(m.Tasks)-1].set
		case "policy":
			m.Policies = append(m.Policies, Policy{Line: t.line, Set: defaults})
			set = m.Policies[len(m.Policies)-1].set
		case "place":
			m.Places = append(m.Places, Place{Line: t.line})
			set = m.Places[len(m.Places)-1].set
		case "exception":
			m.Exceptions = append(m.Exceptions, Exception{Line: t.line})
			set = m.Exceptions[len(m.Exceptions)-1].set
		case "appliance":
			m.Appliances = append(m.Appliances, Appliance{Line: t.line})
			set = m.Appliances[len(m.Appliances)-1].set
		default:
			if !slices.Contains(optionKinds, Kind(t.kind)) {
				return m, At(t.line, problem.Usage("unknown table %.40q.", t.kind).Fact(expectedTables))
			}
			m.Options = append(m.Options, Options{Line: t.line, Kind: Kind(t.kind)})
			set = m.Options[len(m.Options)-1].set
		}
		for _, f := range t.fields {
			if err := set(f); err != nil {
				return m, At(f.line, err)
			}
			if doubt := input.Doubt(f.key, f.text()); doubt != "" {
				m.Warnings = append(m.Warnings, phrase.Sprintf("line %d: %s", f.line, doubt))
			}
		}
	}
	return m, nil
}

// defaultsOf returns the settings that a document gives to the tasks and policies that omit them.
func defaultsOf(text string) task.Patch {
	var defaults task.Patch
	for line := range strings.Lines(text) {
		switch strings.TrimSpace(line) {
		case awayOffDirective:
			defaults.AwaySeconds = new(int64)
		case thinningOffDirective:
			defaults.WhenFull = new(task.WhenFull)
			defaults.KeepAtLeast = new(string)
		case ignoreOffDirective:
			defaults.Ignore = new(string)
			defaults.IgnoreCaches = new(bool)
		}
	}
	return defaults
}

func (f field) text() string { return f.values.String() }

func (f field) unknown() error { return problem.Usage("unknown key %.40q.", f.key) }

func (f field) boolean() (bool, error) {
	value, err := parse.Switch(f.text())
	if err != nil {
		return false, input.Invalid(f.key, f.text(), "use true or false")
	}
	return value, nil
}

// setting reads the keys that tasks and policies have in common.
func (f field) setting(patch *task.Patch, enabled **bool) error {
	if f.key == "enabled" {
		value, err := f.boolean()
		*enabled = &value
		return err
	}
	for _, known := range setting.Inputs() {
		switch {
		case known.Name != f.key:
		case known.Form == setting.List:
			return known.Read(patch, f.key, strings.Join(f.values, "\n"))
		default:
			return known.Read(patch, f.key, f.text())
		}
	}
	return f.unknown()
}

// optional parses a value into a new variable.
func (f field) optional(read func(field, text string) (int64, error)) (*int64, error) {
	value, err := read(f.key, f.text())
	if err != nil {
		return nil, err
	}
	return &value, nil
}

// optionalBoolean parses a switch into a new variable.
func (f field) optionalBoolean() (*bool, error) {
	value, err := f.boolean()
	if err != nil {
		return nil, err
	}
	return &value, nil
}

func (a *Appliance) set(f field) (err error) {
	switch f.key {
	case "name":
		a.Name = f.text()
	case "id":
		if a.ID, err = certs.ParseID(f.text()); err != nil {
			return input.Invalid(f.key, f.text(), "use the whole ID, as btrmesh export prints it")
		}
	case "trusted":
		a.Trusted, err = f.optionalBoolean()
	case "drained":
		a.Drained, err = f.optionalBoolean()
	case "recovered":
		a.Recovered, err = f.boolean()
	default:
		a.options = append(a.options, f)
	}
	return err
}

func (g *Grant) set(f field) (err error) {
	switch f.key {
	case "pool":
		g.Pool = f.text()
	case "appliance":
		g.Appliance = f.text()
	case "all-members":
		g.AllMembers, err = f.boolean()
	case "except":
		g.Except = f.values
	case "quota":
		g.QuotaBytes, err = f.optional(input.SizeOrOff)
	case "min-keep":
		g.MinKeepSeconds, err = f.optional(input.SecondsOrOff)
	case "guard":
		g.GuardPercent, err = f.optional(input.PercentOrOff)
	case "share", "shares":
		g.Shares = f.values
	default:
		err = f.unknown()
	}
	return err
}

func (t *Task) set(f field) (err error) {
	switch f.key {
	case "name":
		t.Name = f.text()
	case "share":
		t.Share = f.text()
	case "to":
		to, pool, _ := strings.Cut(f.text(), ":")
		t.To = to
		t.Pool = cmp.Or(t.Pool, pool)
	case "pool":
		t.Pool = f.text()
	case "local-only":
		t.LocalOnly, err = f.boolean()
	case "recursive":
		t.Parts.Recursive, err = f.optionalBoolean()
	case "exclude":
		t.Parts.Exclude = append([]string{}, f.values...)
	default:
		err = f.setting(&t.Set, &t.Enabled)
	}
	return err
}

func (p *Policy) set(f field) (err error) {
	switch f.key {
	case "name":
		p.Name = f.text()
	case "all":
		p.All, err = f.boolean()
	case "share", "shares":
		p.Shares = f.values
	case "exclude":
		p.Exclude = f.values
	case "to":
		p.To = f.values
	case "copies":
		p.Copies, err = input.Count(f.key, f.text())
	case "replace-after":
		p.ReplaceAfterSeconds, err = f.optional(input.SecondsOrOff)
	default:
		err = f.setting(&p.Set, &p.Enabled)
	}
	return err
}
