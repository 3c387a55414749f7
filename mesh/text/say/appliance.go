package say

import (
	"cmp"
	"strings"
	"time"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
)

// OverTCP appends " over tcp" to address if the connection uses the TCP fallback.
func OverTCP(address, transport string) string {
	if transport == control.TCP {
		return address + " over tcp"
	}
	return address
}

// Address returns the address of an appliance, and notes a direct connection to it over TCP.
func Address(a control.Appliance) string {
	if a.Path == control.PathGateway {
		return a.Address
	}
	return OverTCP(a.Address, a.Transport)
}

// Path returns "direct" or "via NAME" for a connection, or "" if there is none.
func Path(path, via string) string {
	if path == control.PathGateway {
		return "via " + via
	}
	return path
}

// Addresses formats a list such as "192.168.1.11:7945 (in use), 10.0.0.11:7945 (added)".
func Addresses(list []control.Address) string {
	words := make([]string, 0, len(list))
	for _, a := range list {
		words = append(words, a.Address+" ("+a.From+")")
	}
	return cmp.Or(strings.Join(words, ", "), "none known")
}

// Seen describes the last contact with an appliance, including round-trip time and clock offset.
func Seen(a control.Appliance, now time.Time) string {
	if a.LastSeenAt.IsZero() {
		return "never"
	}
	text := quantity.Ago(now.Sub(a.LastSeenAt))
	if a.RTTSeconds != nil {
		text += ", round trip " + Lasting(a.RTTSeconds)
	}
	if a.ClockOffsetSeconds != nil {
		text += ", clock offset " + Offset(*a.ClockOffsetSeconds)
	}
	return text
}

// Member describes how an appliance joined the mesh and which members it admitted.
func (s Style) Member(a control.Appliance) string {
	text := "founded the mesh"
	if a.AdmittedBy != "" {
		text = "admitted by " + a.AdmittedBy
	}
	if !a.PairedAt.IsZero() {
		text += " " + s.Day(a.PairedAt)
	}
	return text + Prefixed("; it admitted ", strings.Join(a.Admitted, ", "))
}

// Removal formats a removal, such as "by nas-b 2026-11-20 (lost), kept here". It returns "" for nil.
func (s Style) Removal(r *control.Removal) string {
	if r == nil {
		return ""
	}
	text := "by " + r.By
	if r.Reason == control.ReasonLeft {
		text = "by itself"
	}
	if !r.At.IsZero() {
		text += " " + s.Day(r.At)
	}
	if r.Reason == control.ReasonLost || r.Reason == control.ReasonCompromised {
		text += " (" + string(r.Reason) + ")"
	}
	if r.Kept {
		text += ", kept here"
	}
	return text
}

// Removing lists the effects of removing an appliance.
func Removing(r control.RemovalPreview) []control.Fact {
	facts := []control.Fact{{
		Name: "members",
		Text: phrase.Sprintf("%s left: %s", quantity.Count(int64(len(r.Members)), "appliance"), strings.Join(r.Members, ", ")),
	}}
	for _, f := range []struct {
		name, format string
		list         []string
	}{
		{"admitted", "%s (admitted by " + r.Appliance + ") would stay unless it is named too", r.Admitted},
		{"also", "%s would be removed with it", r.Also},
		{"tasks", "%s would stop running", r.Tasks},
		{"replicas", "%s would be kept but no longer updated", r.Replicas},
		{"held", "the pending removal by %s would be approved", r.Held},
	} {
		if len(f.list) > 0 {
			facts = append(facts, control.Fact{Name: f.name, Text: phrase.Sprintf(f.format, strings.Join(f.list, ", "))})
		}
	}
	return append(facts, control.Fact{Name: "way back", Text: "rejoining requires a new identity and a new invite"})
}

// Silence describes an unreachable appliance and the age of its cached data, or why a pool is unreadable.
func Silence(one problem.Silence, now time.Time) phrase.Text {
	if one.Pool != "" {
		return phrase.Sprintf("%s: %s.", one.Appliance, one.Reason)
	}
	why := phrase.Text("")
	if one.Reason != "" {
		why = " (" + one.Reason + ")"
	}
	shown := "its data is omitted"
	if !one.AsOf.IsZero() {
		shown = "showing its data as of " + quantity.Ago(now.Sub(one.AsOf))
	}
	return phrase.Sprintf("%s did not answer%s; %s.", one.Appliance, why, shown)
}
