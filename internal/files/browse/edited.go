package browse

import "context"

// provesAbsence reports whether the share lacked a path at the time of s, given that s lacks it and seenIn has it. If that is
// unknown, it notes the gap.
func (h *history) provesAbsence(ctx context.Context, s, seenIn *snapshot) bool {
	if !s.record.MayOmitFilesOf(seenIn.record) {
		return true
	}
	if !s.isEditNoted {
		s.isEditNoted = true
		h.noteOmission(ctx, "restic has changed snapshot "+s.name+", so the paths that it lacks are not compared")
	}
	return false
}
