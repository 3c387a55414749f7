package say

import (
	"slices"
	"strings"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/text/glossary"
)

// uncopiedCodes are those of the notices about data without a copy.
var uncopiedCodes = []string{
	warncode.DataUncopied, warncode.PoolUnprotected, warncode.ShareHoldsKeys, warncode.ShareRockstorReplica,
	warncode.ShareSystem, warncode.ShareTransient,
}

// Report sums up a status for a daily or weekly message. The open problems and the data without a copy precede the
// places, because a chat may cut the end off.
func (s Style) Report(st control.Status, now time.Time) (headline string, lines []phrase.Text) {
	headline = "no share is replicated"
	verdict := s.Verdict(st.Verdict, now)
	if len(verdict) > 0 {
		headline = verdict[0]
		verdict = verdict[1:]
	}
	problems := seq.Filter(st.Causes, control.Cause.NeedsAttention)
	if len(problems) == 0 {
		lines = append(lines, "No open problems.")
	} else {
		headline += ", with " + quantity.Count(int64(len(problems)), "open problem")
	}
	for _, c := range problems {
		lines = append(lines, "Problem: "+c.Text)
	}
	for _, c := range st.Causes {
		if c.Level == control.Note && slices.Contains(uncopiedCodes, c.Code) {
			lines = append(lines, "Notice: "+c.Text)
		}
	}
	for _, p := range Places(st) {
		lines = append(lines, phrase.Of(s.placeReport(st, p, now)))
	}
	return headline, append(lines, phrase.Each(verdict)...)
}

// placeHistory sums up the copies in a place. Unknown values are zero.
type placeHistory struct {
	newestAge       *float64 // seconds
	oldest, checked time.Time
}

func historyOf(st control.Status, place string) (h placeHistory) {
	for _, p := range st.Shown() {
		for _, c := range seq.Filter(p.Copies, func(c control.Copy) bool { return c.Appliance+":"+c.Pool == place }) {
			if c.AgeSeconds != nil && (h.newestAge == nil || *c.AgeSeconds < *h.newestAge) {
				h.newestAge = c.AgeSeconds
			}
			if !c.OldestAt.IsZero() && (h.oldest.IsZero() || c.OldestAt.Before(h.oldest)) {
				h.oldest = c.OldestAt
			}
			if c.VerifiedAt.After(h.checked) {
				h.checked = c.VerifiedAt
			}
		}
	}
	return h
}

func (s Style) placeReport(st control.Status, p Place, now time.Time) string {
	h := historyOf(st, p.Name)
	if i := slices.IndexFunc(st.Vaults, func(v control.Vault) bool { return st.Node.Appliance+":"+v.Pool == p.Name }); i >= 0 {
		p.FreeBytes = st.Vaults[i].FreeBytes
		h.checked = slices.MaxFunc([]time.Time{h.checked, st.Vaults[i].CheckedAt}, time.Time.Compare)
	}
	copies := "no copy yet"
	if h.newestAge != nil {
		copies = "newest copy " + quantity.Ago(time.Duration(*h.newestAge*float64(time.Second)))
	}
	if !h.oldest.IsZero() {
		copies += ", oldest from " + s.Day(h.oldest)
	}
	free := "free space unknown"
	if p.FreeBytes != nil {
		free = s.Units.Size(*p.FreeBytes) + " free"
	}
	checked := "not checked yet"
	if !h.checked.IsZero() {
		checked = "last checked " + quantity.Ago(now.Sub(h.checked))
	}
	state := quantity.Count(p.Shares, "share") + ", " + p.Text
	return glossary.Address(s.Self, p.Name) + ": " + strings.Join([]string{state, copies, free, checked}, "; ")
}
