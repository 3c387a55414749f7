package fail

import (
	"maps"

	"btrmesh/internal/snapshot/model"
	"btrmesh/mesh/control"
)

// unthinned completes the sentence "It was not thinned".
var unthinned = map[model.Unthinned]string{
	model.ThinAlarm:       "because an alarm is open",
	model.ThinUnchecked:   "because the new snapshots could not be checked for a mass change",
	model.ThinOlderTarget: "because the target runs an earlier release; upgrade it",
	model.ThinOlderGuard:  "because another place of the share runs an earlier release; upgrade it",
	model.ThinTooLittle:   "because the run would still not fit: the rest is protected, or kept by --keep-at-least",
	model.ThinUnknownSize: "because the size of the run is unknown",
	model.ThinFreesLater:  "because its storage keeps deleted files",
	model.ThinInVain:      "further, because the last thinning made too little room; a snapshot of its disk may hold the space",
	model.ThinFailed:      "enough, because of an error that the log of its appliance has",
}

// NotThinned adds to the error about a full place why the run made no room. It ignores an unknown reason, which may come from a peer.
func NotThinned(full *control.Error, why model.Unthinned) *control.Error {
	reason, isKnown := unthinned[why]
	if !isKnown {
		return full
	}
	explained := withArg(full, control.ArgAddendum, "It was not thinned "+reason+".")
	if why == model.ThinAlarm { // the usual hints delete the history that a rollback may need
		return control.Errorf(full.Code, "%s", explained.Msg).Hint("deal with the alarm first: btrmesh status")
	}
	return explained
}

// OfferThinning adds the hint to thin to the error about a full place. policy is empty unless one maintains the task.
func OfferThinning(full *control.Error, task, policy string) *control.Error {
	switch {
	case full.Args["text"] != "": // a one-off message has no template
		return full
	case policy != "":
		return withArg(full, "stopping_policy", policy)
	default:
		return withArg(full, "stopping_task", task)
	}
}

// OfferRetention adds the hint to keep fewer snapshots to the error about a full place, unless that proposes a retention already.
func OfferRetention(full *control.Error, keep string) *control.Error {
	if full.Args["text"] != "" { // a one-off message has no template
		return full
	}
	return withArg(full, "keep", keep)
}

// FirstCopyTooLarge rewords the error about a full place for a share that has no history there to shorten.
func FirstCopyTooLarge(full *control.Error, share string) *control.Error {
	if full.Args["text"] != "" { // a one-off message has no template
		return full
	}
	return withArg(full, "first_copy", share)
}

func withArg(e *control.Error, name, value string) *control.Error {
	args := map[string]string{name: value}
	maps.Copy(args, e.Args)
	return control.Explain(e.Code, args)
}
