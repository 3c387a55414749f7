package say

import (
	"strings"

	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
)

// DiskMove lists the shares that continue on a new disk, those that do not, and what each place gets again.
func (s Style) DiskMove(m control.DiskMove) (facts []control.Fact) {
	add := func(name, format string, args ...any) {
		facts = append(facts, control.Fact{Name: name, Text: phrase.Sprintf(format, args...)})
	}
	var continued []string
	for _, share := range m.Shares {
		if share.Problem == "" {
			continued = append(continued, share.Share)
		}
	}
	if len(continued) > 0 {
		add("continue", "%s", someNames(continued))
	}
	for _, share := range m.Shares {
		switch {
		case share.Problem != "":
			add("leave out", "%s: %s", share.Share, share.Problem)
			facts = append(facts, control.HintFact("hint", share.Hint))
		case share.Lacks > 0:
			add("warning", "%s lacks %s of its snapshot of %s, such as %s. That snapshot is kept, with an alarm.",
				share.Share, quantity.Count(share.Lacks, "file"), s.Moment(share.TakenAt), strings.Join(share.Samples, ", "))
		}
	}
	for _, place := range m.Places {
		name := "send"
		if !place.Fits() {
			name = "warning"
		}
		add(name, "%s", s.resend(place))
	}
	return append(facts, s.formerDiskHistory(m.History)...)
}

func (s Style) resend(r control.Resend) phrase.Text {
	size := s.Units.Size(r.Bytes)
	switch {
	case r.IsVault:
		return phrase.Sprintf("%s gets only the data that it lacks, after about %s have been read", phrase.PlaceAt(r.Place), size)
	case r.RoomBytes == nil:
		return phrase.Sprintf("%s gets about %s; its free space is unknown", phrase.PlaceAt(r.Place), size)
	case r.Fits():
		return phrase.Sprintf("%s gets about %s, and has room for %s", phrase.PlaceAt(r.Place), size, s.Units.Size(*r.RoomBytes))
	default:
		return phrase.Sprintf("%s would get about %s, but has room for only %s; its copies will stop",
			phrase.PlaceAt(r.Place), size, s.Units.Size(*r.RoomBytes))
	}
}
