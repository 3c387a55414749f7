package say

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/text/glossary"
	"btrmesh/mesh/text/sharecount"
	"btrmesh/state/task"
)

// maxListedShares is the number of shares above which the new copies in a place are only counted.
const maxListedShares = 12

// Protected describes a policy and the effects of creating or extending it.
func (s Style) Protected(p control.Protected) []control.Fact {
	if OnlyEditsCopies(p) {
		return slices.Concat(IgnoredFiles(p.Ignored, s.Units.Size), archivedTasks(p.Archived), s.EditedHistory(p.History))
	}
	selected, _ := s.Selected(p.Policy)
	facts := []control.Fact{
		{Name: "shares", Text: phrase.Sprintf("%s (%s now)", Selection(p.Policy), quantity.Count(selected, "share"))},
		{Name: "copies", Text: phrase.Sprintf("%s, %s", s.Targets(p.Policy), Schedule(p.Policy.TaskSettings))},
		{Name: "keep", Text: phrase.Of(Retention(p.Policy.TaskSettings, false))},
	}
	facts = append(facts, s.placeExceptions(p.PolicyChange)...)
	facts = append(facts, historyFacts(p)...)
	if p.Created && setting.IsTooOftenForVault(p.Policy.To, p.Policy.TaskSettings) {
		text := phrase.Option("--every 1h", "every hour") + " is usual for a vault, because a provider may bill each copy"
		facts = append(facts, control.Fact{Name: "note", Text: text})
	}
	if p.Policy.WhenFull == task.Thin {
		facts = append(facts,
			control.Fact{Name: "when full", Text: phrase.Sprintf("delete the oldest snapshots there, but keep %s", p.Policy.MinimumHistory())})
	}
	if away := p.Policy.AwaySeconds; away > 0 {
		facts = append(facts, control.Fact{
			Name: "away", Text: phrase.Sprintf("a disk may be unplugged for %s", quantity.Duration(time.Duration(away)*time.Second)),
		})
	}
	for _, v := range p.Vaults {
		if v.Created {
			facts = append(facts, control.Fact{Name: "vault", Text: phrase.Of(NewVault(v.Vault))})
		}
	}
	facts = append(facts, OtherCopies(p)...)
	words := LoadWords{Size: s.Units.Size, Span: quantity.Duration, Place: func(target string) string { return target }}
	facts = append(facts, Loads(p.PolicyChange, words)...)
	facts = append(facts, s.PolicyChange(p.PolicyChange)...)
	facts = append(facts, Uncopied(p)...)
	for _, vault := range p.UnconfirmedVaults {
		if slices.ContainsFunc(p.Vaults, func(v control.VaultChange) bool { return v.Vault.Name == vault }) { // its sheet follows
			continue
		}
		facts = append(facts, control.HintFact("warning", hint.VaultConfirm.For(vault).Intro("the vault counts once you have entered its key")))
	}
	return OnlyChanges(facts, p.History)
}

// placeExceptions lists the own settings of the places that get new copies.
func (s Style) placeExceptions(c control.PolicyChange) []control.Fact {
	c.Policy.Exceptions = seq.Filter(c.Policy.Exceptions, func(e control.Exception) bool {
		return e.Task == "" && slices.ContainsFunc(c.Placed, func(p control.Placement) bool { return p.Target == e.Place })
	})
	return s.Exceptions(c.Policy)
}

// OnlyEditsCopies reports whether p adds nothing, and changes the settings of existing copies. A description of the policy would
// bury that, or misstate it.
func OnlyEditsCopies(p control.Protected) bool {
	editsSettings := slices.ContainsFunc(byPlace(p.History), func(at placeChanges) bool { return len(at.edits()) > 0 })
	return (p.OfCopies || editsSettings) && !p.Created && len(p.Placed) == 0
}

// Uncopied lists the data that a policy cannot copy.
func Uncopied(p control.Protected) (facts []control.Fact) {
	for _, text := range p.Uncopied {
		facts = append(facts, control.Fact{Name: "note", Text: text})
	}
	return facts
}

// OtherCopies says whose copies the disks of a policy have already.
func OtherCopies(p control.Protected) (facts []control.Fact) {
	for _, text := range p.OtherCopies {
		facts = append(facts, control.Fact{Name: "found", Text: text})
	}
	return facts
}

// NewVault describes the vault that a disk without btrfs gets.
func NewVault(v control.Vault) string {
	return v.Name + ", new and encrypted, in " + v.Location + "; the disk's other files stay"
}

// maxProtectHints limits the places that hints suggest.
const maxProtectHints = 3

// ProtectHints returns the commands that copy all shares to the first few destinations.
func ProtectHints(unused []control.Destination) (hints hint.List) {
	for _, d := range unused[:min(len(unused), maxProtectHints)] {
		fix := hint.Protect.With("--to", d.To)
		if d.Kind == control.DestinationVault { // its runs may be billed
			fix = fix.With("--every", "1h")
		}
		hints = append(hints, fix)
	}
	return hints
}

// NewCopies describes the copies that a change adds. The shares that go to one place for one reason get one fact.
func (s Style) NewCopies(list []control.Placement) (facts []control.Fact) {
	type choice struct{ place, reason string }
	var choices []choice
	copies := map[choice][]control.Placement{}
	for _, parts := range sharecount.Group(list, sharecount.OfPlacement) {
		chosen := choice{parts[0].Target, parts[0].Reason}
		if copies[chosen] == nil {
			choices = append(choices, chosen)
		}
		copies[chosen] = append(copies[chosen], parts...)
	}
	for _, chosen := range choices {
		var bytes int64
		for _, p := range copies[chosen] {
			bytes += p.EstimateBytes
		}
		names := sharecount.Names(copies[chosen], sharecount.OfPlacement)
		shares := strings.Join(names, ", ")
		if len(names) > maxListedShares {
			shares = quantity.Count(int64(len(names)), "share")
		}
		text := fmt.Sprintf("%s → %s, ~%s (%s)", shares, glossary.Address(s.Self, chosen.place), s.Units.Size(bytes), chosen.reason)
		facts = append(facts, control.Fact{Name: "copy", Text: phrase.Of(text)})
	}
	return facts
}
