// Package advice derives the owner's next steps from the tree of shares. Status, sync, errors, results, alerts and the web UI
// only render them, so they cannot disagree.
//
// Its functions are pure. They put the least destructive step first. They recommend a command that moves shares only for those
// that meet its precondition in package sharetree, and they use --all only if it selects no other share.
package advice

import (
	"slices"

	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/mesh/facts/inventory"
	"btrmesh/mesh/facts/sharetree"
)

// Adviser addresses the owner at one appliance.
type Adviser struct {
	Me     certs.ID
	NameOf func(certs.ID) string       // of a present or former member; its short ID if it never was one
	PathOf func(inventory.Copy) string // the mount point of a local pool; only Next needs it
}

// on assigns a step to an appliance.
func (a Adviser) on(id certs.ID, s hint.Hint) hint.Hint {
	if id == a.Me {
		return s
	}
	return s.On(a.NameOf(id))
}

func (a Adviser) allOn(id certs.ID, hints ...hint.Hint) (steps hint.List) {
	for _, h := range hints {
		steps = append(steps, a.on(id, h))
	}
	return steps
}

// operands returns the names that select exactly some shares of one appliance.
func operands(shares ...*sharetree.Share) (names []string) {
	for _, s := range sharetree.Outermost(shares) {
		names = append(names, s.Operand())
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// selection is like operands, but returns none if the command selects no other share without them. all are those that it selects then.
func selection(wanted, all []*sharetree.Share) []string {
	if slices.Equal(operands(wanted...), operands(all...)) {
		return nil
	}
	return operands(wanted...)
}
