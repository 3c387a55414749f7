package web

import (
	"cmp"
	"context"

	"btrmesh/internal/hint"
	"btrmesh/mesh/cluster/owner"
	"btrmesh/mesh/web/remedy"
)

// keyHolder returns the appliance that has the owner's key for a request, or "".
func (s *Server) keyHolder(ctx context.Context) string {
	if owner.KeyOf(ctx) != nil {
		return s.API.Name()
	}
	return owner.CallerOf(ctx)
}

// adaptToOwner omits the steps that the owner's key makes unnecessary: the handover before a failback, and ending a warning
// on each appliance.
func (s *Server) adaptToOwner(ctx context.Context, cards []causeCard) {
	holder := s.keyHolder(ctx)
	if holder == "" {
		return
	}
	others := s.ownedForLinks()
	isIncluded := func(handover, failback hint.Hint) bool {
		_, isOwned := peerNamed(others, handover.Appliance)
		isHere := handover.Appliance == "" || handover.Appliance == s.API.Name()
		return (isOwned || isHere) && cmp.Or(failback.Appliance, s.API.Name()) == holder
	}
	for i, card := range cards {
		cards[i].Hints = withoutHandovers(card.Hints, isIncluded)
		if card.IsResolved && len(card.Alarms) > 0 && holder == s.API.Name() {
			cards[i].Advice = "Check the shares, then end the warning. That also ends it on your other appliances."
		}
	}
}

// withoutHandovers omits a handover that a failback follows, if isIncluded accepts the two.
func withoutHandovers(hints hint.List, isIncluded func(handover, failback hint.Hint) bool) (kept hint.List) {
	for i, h := range hints {
		isSecondStep := i > 0 && h.Is(hint.Failback) && remedy.Of(hints[i-1]).Label == remedy.HandOver
		if isSecondStep && isIncluded(hints[i-1], h) {
			kept[len(kept)-1] = h.Intro("")
			continue
		}
		kept = append(kept, h)
	}
	return kept
}
