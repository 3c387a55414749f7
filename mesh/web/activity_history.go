package web

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/text/sharecount"
)

// batchGap is the longest pause between two runs that one sentence describes.
const batchGap = 45 * time.Second

// happening is one line of the history.
type happening struct {
	At   time.Time
	Tone tone
	Icon string
	Text phrase.Text
	Note string
	URL  string // may be empty
}

// runBatch is runs that ended together in the same way, newest first.
type runBatch []control.Run

// happenings describes runs and events, newest first. isCut says that older runs exist, in which case the
// oldest batch may be incomplete.
func (l locale) happenings(self string, runs []control.Run, isCut bool, events []control.Event) []happening {
	batches := batchRuns(self, runs)
	var since time.Time
	if isCut && len(batches) > 1 {
		since = batches[len(batches)-1][0].Ended
		batches = batches[:len(batches)-1]
	}
	var all []happening
	for _, b := range batches {
		all = append(all, l.describeBatch(self, b))
	}
	for _, e := range events {
		if h, isNotable := l.describeEvent(e); isNotable && e.Time.After(since) {
			all = append(all, h)
		}
	}
	slices.SortStableFunc(all, func(a, b happening) int { return b.At.Compare(a.At) })
	return slices.CompactFunc(all, func(a, b happening) bool { // a removal has two events
		return a.Text == b.Text && a.At.Sub(b.At).Abs() < batchGap
	})
}

// batchRuns groups the finished runs that copied something or failed to. Repeated failures form one batch.
func batchRuns(self string, runs []control.Run) (batches []runBatch) {
	type outcome struct {
		side        string
		reason      phrase.Text
		result      control.Result
		isLocalOnly bool
	}
	open := map[outcome]int{}
	for _, r := range slices.SortedStableFunc(slices.Values(runs), func(a, b control.Run) int { return b.Ended.Compare(a.Ended) }) {
		isEcho := r.Side == control.ReceiveSide && r.Peer == self // the sending side describes it
		if !r.Result.Final() || r.Result == control.ResultUnchanged || isEcho {
			continue
		}
		key := outcome{r.Side, r.Reason, r.Result, r.Kind == control.RunLocal}
		i, isOpen := open[key]
		if isOpen {
			isRepeat := r.Result != control.ResultOK && i == len(batches)-1
			isOpen = isRepeat || batches[i][len(batches[i])-1].Ended.Sub(r.Ended) <= batchGap
		}
		if !isOpen {
			i = len(batches)
			open[key] = i
			batches = append(batches, nil)
		}
		batches[i] = append(batches[i], r)
	}
	return batches
}

func (l locale) describeBatch(self string, b runBatch) happening {
	bytes, peers := map[string]int64{}, map[string]bool{}
	attempts := map[string]int64{}
	subvolumes := map[string]control.Run{}
	for _, r := range b {
		subvolumes[r.Share] = r
		bytes[r.Share] += r.StreamBytes
		attempts[r.Task]++
		switch {
		case model.IsVault(r.Pool):
			peers[l.Place(r.Peer, r.Pool)] = true
		case r.Peer == self:
			peers[r.Pool] = true
		default:
			peers[l.Appliance(r.Peer)] = true
		}
	}
	newest := b[0]
	wholes := sharecount.Leading(slices.Collect(maps.Values(subvolumes)), sharecount.OfRun)
	shares := l.names.Replica(wholes[0].Share) // a relay or a recovery sends a replica, and has its address
	if len(wholes) > 1 {
		shares = l.Count(int64(len(wholes)), "share")
	}
	places := someNames(slices.Sorted(maps.Keys(peers)))
	h := happening{
		At: newest.Ended, Text: phrase.Of(runSentence(newest, shares, places)), Note: l.describeAmounts(bytes, len(wholes) > 1), URL: "/send",
	}
	h.Tone = activityStanding(control.State(newest.Result)).Tone
	h.Icon = h.Tone.Icon()
	if newest.Result != control.ResultOK {
		h.Note = sentence(l.plain(newest.Reason))
		if n := attempts[newest.Task]; n > 1 {
			h.Note += " (" + l.Count(n, "attempt") + ")"
		}
	}
	switch {
	case len(attempts) == 1 && len(peers) == 1:
		h.URL = runURL(newest)
	case newest.Side == control.ReceiveSide:
		h.URL = "/receive#history"
	}
	return h
}

func runSentence(r control.Run, shares, places string) string {
	done, do, doing := "Copied", "copy", "copying"
	object := shares + " to " + places
	switch {
	case r.Kind == control.RunLocal:
		done, do, doing = "Saved", "save", "saving"
		object = "a restore point of " + shares
	case r.Side == control.ReceiveSide:
		done, do, doing = "Received", "receive", "receiving"
		object = shares + " from " + places
	}
	switch r.Result {
	case control.ResultOK:
		return done + " " + object
	case control.ResultCancelled:
		return "Stopped " + doing + " " + object
	case control.ResultPaused:
		return "Paused " + doing + " " + object
	default:
		return "Could not " + do + " " + object
	}
}

// describeAmounts sums up the bytes of some shares, and names one that has most of them.
func (l locale) describeAmounts(bytes map[string]int64, hasSeveral bool) string {
	var total int64
	for _, n := range bytes {
		total += n
	}
	if total == 0 {
		return ""
	}
	for share, n := range bytes {
		if hasSeveral && 2*n > total {
			return l.Amount(total) + ", mostly in " + share
		}
	}
	return l.Amount(total)
}

// describeEvent words the events that an owner would look for among the runs.
func (l locale) describeEvent(e control.Event) (happening, bool) {
	notable := func(t tone, icon string, text phrase.Text) (happening, bool) {
		return happening{At: e.Time, Tone: t, Icon: icon, Text: text}, true
	}
	replica, share := l.CopyName(e.Fields["replica"]), e.Fields["share"]
	switch e.Type {
	case "replica.verified":
		return notable(good, "shield", phrase.Sprintf("Verified the copy %s", phrase.Replica(replica)))
	case warncode.ReplicaDamaged:
		return notable(bad, "alert", phrase.Sprintf("Found damage in the copy %s", phrase.Replica(replica)))
	case "replica.repaired":
		return notable(good, "shield", phrase.Sprintf("Repaired the copy %s", phrase.Replica(replica)))
	case "replica.deleted":
		return notable(idle, "trash", phrase.Sprintf("Deleted the copy %s", phrase.Replica(replica)))
	case "replica.restored":
		return notable(idle, "back", phrase.Sprintf("Restored %s as %s", phrase.Replica(replica), share))
	case "replica.promoted":
		return notable(idle, "swap", phrase.Sprintf("Made %s a live share here", share))
	case "share.reverted":
		return notable(idle, "back", phrase.Sprintf("Restored %s in place", share))
	case "appliance.paired":
		return notable(idle, "nas", phrase.Sprintf("Paired with %s", cmp.Or(e.Fields["name"], e.Fields["peer"])))
	case warncode.ApplianceRemoved:
		return notable(idle, "nas", phrase.Sprintf("Removed the appliance %s", e.Fields["peer"]))
	}
	return happening{}, false
}
