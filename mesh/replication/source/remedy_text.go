package source

import (
	"fmt"
	"maps"
	"strings"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/replication/thinning"
)

// unthinned completes the sentence "It was not thinned".
var unthinned = map[model.Unthinned]string{
	model.ThinAlarm:       "because an alarm is open",
	model.ThinRolledBack:  "for a state that was rolled back",
	model.ThinUnchecked:   "because the new snapshots could not be checked for a mass change",
	model.ThinTooLittle:   "because the run would still not fit: the rest is protected, or part of the minimum history",
	model.ThinUnknownSize: "because the size of the run is unknown",
	model.ThinFreesLater:  "because its storage keeps deleted files",
	model.ThinInVain:      "further, because the last thinning made too little room; a snapshot of its disk may hold the space",
	model.ThinFailed:      "enough, because of an error that the log of its appliance has",
}

// NotThinned adds to the error about a full place why the run made no room. It ignores an unknown reason, which may come from a peer.
func NotThinned(full *problem.Error, why model.Unthinned) *problem.Error {
	reason, isKnown := unthinned[why]
	if !isKnown {
		return full
	}
	explained := withSentence(full, "It was not thinned %s.", reason)
	if why == model.ThinAlarm { // the usual hints delete the history that a rollback may need
		return problem.Errorf(full.Code, "%s", explained.Msg).Hint(hint.Status.Intro("deal with the alarm first"))
	}
	return explained
}

// Thinner is the object whose setting turns thinning on. Exactly one field is set.
type Thinner struct{ Task, Policy string }

// Thinned describes the snapshots whose deletion makes room.
type Thinned struct {
	Snapshots    int
	Shares       string // as a list for people
	Until        time.Time
	DeletedUntil time.Time // see thinning.Forecast
}

// OfferThinning adds the hint to thin to the error about a full place, and says what that deletes.
func OfferThinning(full *problem.Error, by Thinner, what Thinned) *problem.Error {
	if what.Snapshots > 0 {
		full = withSentence(full, "Thinning makes room by deleting %s of %s, taken up to %s.",
			quantity.Count(int64(what.Snapshots), "snapshot"), what.Shares, what.Until.Format(time.DateTime))
	}
	if !what.DeletedUntil.IsZero() {
		full = withSentence(full, "Thinning gives up the files that were deleted from %s up to %s.",
			what.Shares, what.DeletedUntil.UTC().Format(time.DateOnly))
	}
	return withArg(withArg(full, "stopping_task", by.Task), "stopping_policy", by.Policy)
}

// OfferCuts adds the hints for the smallest deletion that makes room. suffix completes the address of a replica on its holder.
func OfferCuts(full *problem.Error, cuts []thinning.Cut, suffix, holder string) *problem.Error {
	for i, cut := range cuts[:min(len(cuts), thinning.MaxCuts)] {
		full = withArg(withArg(full, fmt.Sprint("cut", i), cut.Replica+suffix), fmt.Sprint("before", i), cut.Before)
	}
	return withArg(withSentence(full, "Deleting older history makes room."), "holder", holder)
}

// OfferMeasurement adds the dry run of thinning to the error about a full place that has not said whether thinning helps.
func OfferMeasurement(full *problem.Error, by Thinner) *problem.Error {
	return withArg(withArg(full, "unmeasured_task", by.Task), "unmeasured_policy", by.Policy)
}

// NoThinningDuringAlarm says why the error about a full place offers no thinning.
func NoThinningDuringAlarm(full *problem.Error) *problem.Error {
	return withSentence(full, "Thinning is not offered while an alarm is open.")
}

// NeedsLargerDisk adds the size of a pool that would take the waiting runs, and the share with the largest of them.
func NeedsLargerDisk(full *problem.Error, share string, bytes int64) *problem.Error {
	const sentence = "With all that it holds, the pool needs a larger disk, of at least %s; %s has the most to copy."
	return withSentence(full, sentence, phrase.Size(uint64(bytes)), share)
}

// NeedsMoreRoom is like NeedsLargerDisk for a vault, which may share its storage with other files.
func NeedsMoreRoom(full *problem.Error, share string, missingBytes int64) *problem.Error {
	return withSentence(full, "The copies need about %s more room; %s has the most to copy.", phrase.Size(uint64(missingBytes)), share)
}

// FirstCopyTooLarge rewords the error about a full place for a share that has no history there to shorten.
func FirstCopyTooLarge(full *problem.Error, share string) *problem.Error {
	return withArg(full, "first_copy", share)
}

// withSentence extends the message of e, which unlike its facts also appears in warnings and in the result of a sync.
func withSentence(e *problem.Error, format string, values ...any) *problem.Error {
	args := map[string]string{}
	maps.Copy(args, e.Args)
	sentence := phrase.Sprintf(format, values...)
	args[problem.ArgAddendum] = strings.TrimSpace(args[problem.ArgAddendum] + " " + sentence.String())
	if sizes := phrase.Sizes(sentence); sizes != "" {
		args[problem.ArgSizes] = strings.TrimSpace(args[problem.ArgSizes] + " " + sizes)
	}
	return e.WithArgs(args)
}

func withArg(e *problem.Error, name, value string) *problem.Error {
	isOneOff := e.Args["text"] != "" // such a message has no template
	if value == "" || isOneOff {
		return e
	}
	args := map[string]string{name: value}
	maps.Copy(args, e.Args)
	return e.WithArgs(args)
}
