package say

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
)

// Grants lists who may write into a pool: "nas-a (quota 2 TiB), nas-c".
func (s Style) Grants(list []control.Grant) string {
	names := make([]string, 0, len(list))
	for _, g := range list {
		names = append(names, g.Appliance+s.quota(g.QuotaBytes))
	}
	return strings.Join(names, ", ")
}

// Writers is like Grants, but sums up the grant for all members: "all members except nas-d; nas-a (quota 2 TiB)".
func (s Style) Writers(p control.Pool) string {
	if p.AllMembers == nil {
		return s.Grants(p.ReceivesFrom)
	}
	byName := slices.DeleteFunc(slices.Clone(p.ReceivesFrom), func(g control.Grant) bool { return g.AllMembers })
	except := Prefixed(" except ", strings.Join(p.AllMembers.Except, ", "))
	return s.Grants([]control.Grant{*p.AllMembers}) + except + Prefixed("; ", s.Grants(byName))
}

// PoolUses lists the pools that an appliance may write into, or says "no pool".
func (s Style) PoolUses(list []control.PoolUse) string {
	names := make([]string, 0, len(list))
	for _, u := range list {
		names = append(names, u.Pool+s.quota(u.QuotaBytes))
	}
	return cmp.Or(strings.Join(names, ", "), "no pool")
}

// quota formats " (quota 2 TiB)". It returns "" for nil.
func (s Style) quota(bytes *int64) string {
	return strings.Replace(s.Size(" (quota %s)", bytes), ".0 ", " ", 1)
}

// Terms says what a grant covers: "all shares, at most 2.0 TiB".
func (s Style) Terms(g *control.Grant) string {
	text := "all shares"
	if g == nil {
		return text
	}
	if len(g.Shares) > 0 {
		text = "only " + strings.Join(g.Shares, ", ")
	}
	text += s.Size(", at most %s", g.QuotaBytes)
	if g.AllMembers && g.QuotaBytes != nil {
		text += " per member"
	}
	if g.GuardOff {
		text += ", guard off"
	} else if g.GuardPercent > 0 {
		text += fmt.Sprintf(", guard at %d%%", g.GuardPercent)
	}
	if g.MinKeepSeconds != nil {
		text += ", kept at least " + quantity.Duration(quantity.Seconds(float64(*g.MinKeepSeconds)))
	}
	return text + Prefixed("; denied: ", strings.Join(g.Except, ", "))
}
