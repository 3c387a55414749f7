package say

import (
	"fmt"

	"btrmesh/internal/phrase"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
)

// Verified summarizes a successful verification.
func (s Style) Verified(o control.Operation) phrase.Text {
	v := o.Verified
	if v.Tested != "" {
		return phrase.Sprintf("snapshot %s can be restored, and all of its files are readable", phrase.Snapshot(v.Tested))
	}
	text := fmt.Sprintf("%d of %d snapshots: read-only, UUIDs as recorded", v.Snapshots, v.Snapshots+int64(len(v.Altered)))
	if v.Compared != "" {
		text += fmt.Sprintf("; tree of %s equals the source (%s read in %s)", v.Compared, s.Units.Size(v.ReadBytes),
			quantity.Duration(o.EndedAt.Sub(o.StartedAt)))
	}
	if v.Repair.Files > 0 {
		text += fmt.Sprintf("; repaired %s (%s fetched)", quantity.Count(v.Repair.Files, "file"), s.Units.Size(v.Repair.FetchedBytes))
	}
	return phrase.Sprintf("%s%s", text, Prefixed("; includes ", NestedReplicas(*v)))
}

// NestedReplicas counts the nested replicas that a verification included. It returns "" for none.
func NestedReplicas(v control.Verification) string {
	if len(v.Nested) == 0 {
		return ""
	}
	return quantity.Count(int64(len(v.Nested)), "nested subvolume")
}

// VerifiedCopy gives the result for one copy, without a mark.
func (s Style) VerifiedCopy(c control.VerifiedCopy, place string) phrase.Text {
	subject := phrase.Sprintf("%s on %s", c.Share, phrase.PlaceAt(place))
	switch c.Proof {
	case control.ProofAway:
		return subject + ": not verified, because the place is away."
	case control.ProofDamaged:
		return subject + ": " + c.Error.Msg
	case control.ProofUnknown:
		return subject + ": not verified: " + c.Error.Msg
	case control.ProofPassed:
	}
	v := c.Verified
	if nested := NestedReplicas(*v); nested != "" {
		subject += phrase.Sprintf(" (with %s)", nested)
	}
	if v.Compared == "" && v.ReadBytes > 0 {
		return phrase.Sprintf("%s: all snapshots are readable (%s read); its source is offline, so none was compared.",
			subject, s.Units.Size(v.ReadBytes))
	}
	if v.Compared == "" {
		return phrase.Sprintf("%s: %d of %d snapshots are as they were received; their files were not read.",
			subject, v.Snapshots, v.Snapshots+int64(len(v.Altered)))
	}
	return phrase.Sprintf("%s: snapshot %s equals the source (%s read).", subject, phrase.Snapshot(v.Compared), s.Units.Size(v.ReadBytes))
}
