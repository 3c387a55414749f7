package catalog

import (
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
)

func TestCheckDelete(t *testing.T) {
	kept := func(c model.Condition) candidate { return candidate{condition: c} }
	selected := func(c model.Condition) candidate { return candidate{condition: c, selected: true} }
	with := func(change func(*candidate)) []candidate {
		c := selected(model.Intact)
		change(&c)
		return []candidate{c, kept(model.Intact)}
	}
	deleted, lastCopy := Ruling{Delete: true}, Ruling{Objection: LastCopy}
	cases := map[string]struct {
		cause      Cause
		candidates []candidate
		want       Ruling // for the first
	}{
		"not selected":              {Retention, []candidate{kept(model.Intact), kept(model.Intact)}, Ruling{}},
		"older":                     {Retention, []candidate{selected(model.Intact), kept(model.Intact)}, deleted},
		"newer is modified":         {Retention, []candidate{selected(model.Intact), kept(model.Modified)}, lastCopy},
		"newer is unreadable":       {Retention, []candidate{selected(model.Intact), kept(model.Unknown)}, lastCopy},
		"newer is suspect":          {Retention, []candidate{selected(model.Intact), kept(model.Suspect)}, lastCopy},
		"newer is damaged":          {Retention, []candidate{selected(model.Intact), kept(model.Damaged)}, lastCopy},
		"damage lies in between":    {Retention, []candidate{selected(model.Intact), kept(model.Damaged), kept(model.Intact)}, deleted},
		"both are damaged":          {Retention, []candidate{selected(model.Damaged), kept(model.Suspect)}, deleted},
		"only readable one":         {Retention, []candidate{selected(model.Damaged), kept(model.Modified)}, lastCopy},
		"only one, modified":        {Release, []candidate{selected(model.Modified)}, lastCopy},
		"newer is another's":        {Retention, with(func(c *candidate) { c.share = btrfs.UUID{1} }), lastCopy},
		"archived":                  {Retention, with(func(c *candidate) { c.archived = true }), Ruling{Objection: Archived}},
		"removal of archived":       {Removal, with(func(c *candidate) { c.archived = true }), deleted},
		"removal of the parent":     {Removal, with(func(c *candidate) { c.needed = true }), Ruling{Objection: Needed}},
		"removal of pinned":         {Removal, with(func(c *candidate) { c.protected = Pinned }), Ruling{Objection: Pinned}},
		"leased":                    {Retention, with(func(c *candidate) { c.protected = Leased }), Ruling{Objection: Leased}},
		"removal of leased":         {Removal, with(func(c *candidate) { c.protected = Leased }), deleted},
		"removal of a part":         {Removal, with(func(c *candidate) { c.protected = IsPart }), deleted},
		"release of the last copy":  {Release, []candidate{selected(model.Intact)}, lastCopy},
		"release with another copy": {Release, []candidate{{selected: true, redundant: true}}, deleted},
		"removal of the last copy":  {Removal, []candidate{selected(model.Intact)}, Ruling{Delete: true, Objection: LastCopy}},
	}
	for name, c := range cases {
		if got := checkDelete(c.cause, c.candidates)[0]; got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
