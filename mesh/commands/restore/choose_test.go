package restore

import (
	"testing"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/problem"
)

func TestSelector_Choose(t *testing.T) {
	damage := func(s *model.Snapshot) { s.Condition = model.Damaged }
	modify := func(s *model.Snapshot) { s.Condition = model.Modified }
	interrupt := func(s *model.Snapshot) { s.Provenance.Unfinished = true }
	named := func(n int) Selector { return Selector{Text: nameAt(n)} }
	before := func(n int) Selector { return Selector{Text: "a time", Before: hour(n)} }
	for name, c := range map[string]struct {
		which        Selector
		last         func(*model.Snapshot)
		accept       Tolerance
		want, passed int
	}{
		"newest":                  {want: 6},
		"newest is damaged":       {last: damage, want: 4, passed: 6},
		"damage is accepted":      {last: damage, accept: Tolerance{Damage: true}, want: 6},
		"newest is modified":      {last: modify, want: 4},
		"newest is half restored": {last: interrupt, want: 4},
		"by name":                 {which: named(2), want: 2},
		"unknown name":            {which: named(3)},
		"damaged, by name":        {which: named(6), last: damage, want: 6},
		"modified, by name":       {which: named(6), last: modify},
		"half restored, by name":  {which: named(6), last: interrupt, want: 6},
		"exact time":              {which: before(4), want: 4},
		"time in between":         {which: before(5), want: 4},
		"time before all":         {which: before(1)},
		"half restored, by time":  {which: before(7), last: interrupt, want: 4},
		"clock was set back":      {which: before(7), last: func(s *model.Snapshot) { s.Taken = hour(3) }, want: 4},
	} {
		history := hourly(2, 4, 6)
		if c.last != nil {
			c.last(&history[2])
		}
		got, found := c.which.choose(history, c.accept)
		if found != (c.want > 0) || got.Root.Name != nameAt(c.want) || got.passed != nameAt(c.passed) {
			t.Errorf("%s: chose %q and passed over %q, want hours %d and %d", name, got.Root.Name, got.passed, c.want, c.passed)
		}
	}
}

func TestFinder_Check(t *testing.T) {
	history := hourly(1, 2)
	history[1].Condition = model.Damaged
	damaged := nesting.Part{State: nesting.Found, Snapshot: history[1]}
	for name, c := range map[string]struct {
		part   nesting.Part
		accept Tolerance
		want   string
	}{
		"intact part":                 {part: nesting.Part{State: nesting.Found, Snapshot: history[0]}},
		"excluded part":               {part: nesting.Part{State: nesting.Excluded}},
		"missing part":                {want: problem.CodePartMissing},
		"missing and accepted":        {accept: Tolerance{Missing: true}},
		"only damage is accepted":     {accept: Tolerance{Damage: true}.WithUncopied(), want: problem.CodePartMissing},
		"perhaps no part":             {part: nesting.Part{Tentative: true}},
		"never copied, in a restore":  {part: nesting.Part{Uncopied: true}, accept: Tolerance{}.WithUncopied()},
		"never copied, in a rollback": {part: nesting.Part{Uncopied: true}, want: problem.CodePartMissing},
		"damaged part":                {part: damaged, accept: Tolerance{Missing: true}, want: problem.CodeSnapshotDamaged},
		"damaged and accepted":        {part: damaged, accept: Tolerance{Damage: true}},
	} {
		code := ""
		chosen := Choice{Root: history[0], Parts: []nesting.Part{c.part}}
		if err := finderOf(history).Check(chosen, "photos", c.accept); err != nil {
			code = problem.AsError(err).Code
		}
		if code != c.want {
			t.Errorf("%s: got %q, want %q", name, code, c.want)
		}
	}
}
