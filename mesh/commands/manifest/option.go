package manifest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"btrmesh/internal/problem"
)

// Kind is the name of the tables that describe one kind of object.
type Kind string

// The kinds of table that have options. Each table names its object, apart from the one for this appliance.
const (
	OfThisAppliance Kind = "local"
	OfMember        Kind = "appliance"
	OfVault         Kind = "vault"
	OfGuest         Kind = "guest"
	OfChannel       Kind = "alert"
	OfShare         Kind = "share"
	OfReplica       Kind = "replica"
)

// optionKinds lists the kinds whose tables have nothing but options, in the order of a document.
var optionKinds = []Kind{OfThisAppliance, OfVault, OfGuest, OfChannel, OfShare, OfReplica}

// Option is a setting that one command changes by itself, such as the bandwidth limit of a vault. A list has one value per line.
type Option struct {
	Kind   Kind
	Key    string
	IsList bool
	Omit   string // if not empty, the usual value, which a document leaves out

	// Values returns the present values by the names of the objects, as Parse returns them. This appliance has the empty name.
	Values func(context.Context) (map[string]string, error)
	// Parse validates a value, and returns its usual spelling.
	Parse func(key, text string) (string, error)
	// Set gives an object a parsed value. A dry run only fails if that would.
	Set func(ctx context.Context, name, value string, dry bool) error
}

// Options are the keys of one table that only an Option can read.
type Options struct {
	Line   int
	Kind   Kind
	Name   string
	fields []field
}

func (o *Options) set(f field) error {
	if f.key == "name" && o.Kind != OfThisAppliance {
		o.Name = f.text()
		return nil
	}
	o.fields = append(o.fields, f)
	return nil
}

// OptionChange is the effect of one option.
type OptionChange struct {
	Kind      Kind
	Name, Key string
	Old, New  string
}

// optionValues has the options with their present values.
type optionValues []struct {
	Option
	byName map[string]string
}

func readOptions(ctx context.Context, options []Option) (optionValues, error) {
	all := make(optionValues, len(options))
	for i, o := range options {
		values, err := o.Values(ctx)
		if err != nil {
			return nil, fmt.Errorf("read the setting %s of [[%s]]: %w", o.Key, o.Kind, err)
		}
		all[i].Option = o
		all[i].byName = values
	}
	return all, nil
}

// optionTables writes a table for each object that has an option to write.
func (d *document) optionTables(all optionValues) {
	for _, kind := range optionKinds {
		names := map[string]bool{}
		for _, o := range all {
			for name, value := range o.byName {
				if o.Kind == kind && !o.omits(value) {
					names[name] = true
				}
			}
		}
		for _, name := range slices.Sorted(maps.Keys(names)) {
			d.table(string(kind))
			if kind != OfThisAppliance {
				put(d, "name", name)
			}
			d.options(all, kind, name)
		}
	}
}

func (o Option) omits(value string) bool { return o.Omit != "" && value == o.Omit }

// options writes those of one object.
func (d *document) options(all optionValues, kind Kind, name string) {
	for _, o := range all {
		switch value, exists := o.byName[name]; {
		case o.Kind != kind || !exists || o.omits(value):
		case o.IsList:
			put(d, o.Key, append([]string{}, strings.Fields(value)...))
		default:
			put(d, o.Key, value)
		}
	}
}

// planOptions adds a step for each option of a table that changes. It ignores a table whose object does not exist, because
// only a secret or a first run can add one.
func (p *planner) planOptions(ctx context.Context, table Options) error {
	if table.Name == "" && table.Kind != OfThisAppliance {
		return At(table.Line, problem.Usage("the table needs a name."))
	}
	if err := p.claim(table.Line, claim{kind: "options of " + string(table.Kind), name: table.Name}); err != nil {
		return err
	}
	isAbsent := false
	for _, f := range table.fields {
		i := slices.IndexFunc(p.names.Options, func(o Option) bool { return o.Kind == table.Kind && o.Key == f.key })
		if i < 0 {
			return At(f.line, f.unknown())
		}
		o := p.options[i]
		text := f.text()
		if o.IsList {
			text = strings.Join(f.values, "\n")
		}
		value, err := o.Parse(f.key, text)
		if err != nil {
			return At(f.line, err)
		}
		old, exists := o.byName[table.Name]
		isAbsent = isAbsent || !exists
		if !exists || value == old {
			continue
		}
		if err := o.Set(ctx, table.Name, value, true); err != nil {
			return At(f.line, err)
		}
		change := OptionChange{Kind: table.Kind, Name: table.Name, Key: f.key, Old: cmp.Or(old, "none"), New: cmp.Or(value, "none")}
		p.steps = append(p.steps, step{
			line: f.line, change: Change{Option: &change}, execute: func() error { return o.Set(ctx, table.Name, value, false) },
		})
	}
	if isAbsent {
		p.absent = append(p.absent, table)
	}
	return nil
}
