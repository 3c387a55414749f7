package say

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"btrmesh/mesh/control"
)

// OverTCP adds to an address that it is reached over TCP, which is the exception.
func OverTCP(address, transport string) string {
	if transport == control.TCP {
		return address + " over tcp"
	}
	return address
}

// Addresses is "192.168.1.11:7945 (in use), 10.0.0.11:7945 (added)".
func Addresses(list []control.Address) string {
	words := make([]string, 0, len(list))
	for _, a := range list {
		words = append(words, a.Address+" ("+a.From+")")
	}
	return cmp.Or(strings.Join(words, ", "), "none known")
}

// Seen says when an appliance answered last, and how.
func Seen(a control.Appliance, now time.Time) string {
	if a.LastSeenAt.IsZero() {
		return "never"
	}
	text := control.Ago(now.Sub(a.LastSeenAt))
	if a.RTTSeconds != nil {
		text += ", round trip " + Lasting(a.RTTSeconds)
	}
	if a.ClockOffsetSeconds != nil {
		text += ", clock offset " + Offset(*a.ClockOffsetSeconds)
	}
	return text
}

// Member says how an appliance came into the mesh, and who did by it.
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

// Removal is "by nas-b 2026-11-20 (lost), kept here"; "" of a member.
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

// Removing says what removing an appliance would mean.
func Removing(r control.RemovalPreview) []control.Fact {
	facts := []control.Fact{{Name: "members", Text: control.Count(int64(len(r.Members)), "appliance") + " left: " + strings.Join(r.Members, ", ")}}
	for _, f := range []struct {
		name, format string
		list         []string
	}{
		{"admitted", "%s (admitted by " + r.Appliance + ") would stay unless named with --also", r.Admitted},
		{"also", "%s would be removed with it", r.Also},
		{"tasks", "%s would stop running", r.Tasks},
		{"replicas", "%s would be kept but no longer updated", r.Replicas},
		{"held", "the pending removal by %s would be approved", r.Held},
	} {
		if len(f.list) > 0 {
			facts = append(facts, control.Fact{Name: f.name, Text: fmt.Sprintf(f.format, strings.Join(f.list, ", "))})
		}
	}
	return append(facts, control.Fact{Name: "way back", Text: "rejoining requires a new identity and a new invite"})
}

// Silence is "nas-c did not answer (offline); what is shown of it is as of 3h12m ago."; of
// a pool its reason.
func Silence(one control.Silence, now time.Time) string {
	if one.Pool != "" {
		return one.Appliance + ": " + one.Reason + "."
	}
	why := ""
	if one.Reason != "" {
		why = " (" + one.Reason + ")"
	}
	shown := "its data is omitted"
	if !one.AsOf.IsZero() {
		shown = "showing its data as of " + control.Ago(now.Sub(one.AsOf))
	}
	return fmt.Sprintf("%s did not answer%s; %s.", one.Appliance, why, shown)
}
