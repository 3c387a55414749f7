package apiview

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/facts/health"
)

// maxNamed limits the shares that the headline names.
const maxNamed = 10

// Verdict returns the headline for the assessed shares. It counts each part, as scripts expect.
func Verdict(assessed []health.Protection) control.Verdict {
	return verdictOn(health.Subvolumes(assessed), mayBeOwnWork(assessed))
}

// mayBeOwnWork reports whether mass changes are the only problem, and neither evidence nor a rollback speaks against the owner's work.
func mayBeOwnWork(assessed []health.Protection) bool {
	troubled := seq.Filter(assessed, func(p health.Protection) bool { return p.Severity != health.OK })
	isChanged := func(p health.Protection) bool { return p.Status == health.MassChange }
	return slices.ContainsFunc(troubled, isChanged) && !slices.ContainsFunc(troubled, func(p health.Protection) bool {
		isUnwanted := func(a model.Alarm) bool { return a.HasEvidence() || a.Reversed || a.Returned || a.NeedsOwnDecision() }
		followsPart := p.Status == health.Incomplete && len(p.UnsafeNested) > 0
		return (!isChanged(p) && !followsPart) || slices.ContainsFunc(p.Alarms(), isUnwanted)
	})
}

func verdictOn(shares []health.Protection, asks bool) control.Verdict {
	var names []string
	namesakes := map[string]int{}
	worst, problem := health.OK, "without an up-to-date copy"
	for _, p := range shares {
		if p.Severity == health.OK {
			continue
		}
		namesakes[p.Name]++
		names, worst = append(names, p.Name), max(worst, p.Severity)
		if p.Status != health.Pending && p.Status != health.NoCopy && p.Status != health.Late {
			problem = "at risk"
		}
	}
	total := quantity.Count(int64(len(shares)), "replicated share")
	switch {
	case len(shares) == 0:
		return control.Verdict{Level: control.Note, Text: "nothing is replicated yet"}
	case len(names) > 0:
		count := len(names)
		slices.Sort(names)
		names = slices.Compact(names)
		for i, name := range names {
			if n := namesakes[name]; n > 1 {
				names[i] = fmt.Sprintf("%s (%d of that name)", name, n)
			}
		}
		if len(names) > maxNamed {
			names = append(names[:maxNamed], "…")
		}
		if asks {
			text := "was that you? Many files in " + strings.Join(names, ", ") + " were deleted or rewritten"
			return control.Verdict{Level: Level(worst), Text: text, Asks: true}
		}
		return control.Verdict{Level: Level(worst), Text: fmt.Sprintf("%d of %s %s: %s", count, total, problem, strings.Join(names, ", "))}
	case slices.ContainsFunc(shares, isAway):
		return awayVerdict(shares)
	case len(shares) == 1:
		return control.Verdict{Text: "the replicated share is safe"}
	case len(shares) == 2:
		return control.Verdict{Text: "both replicated shares are safe"}
	default:
		return control.Verdict{Text: "all " + total + " are safe"}
	}
}

func isAway(p health.Protection) bool { return p.Status == health.Away }

// awayVerdict gives the age of the oldest copy that a share relies on.
func awayVerdict(shares []health.Protection) control.Verdict {
	away := seq.Filter(shares, isAway)
	var age time.Duration
	for _, p := range away {
		age = max(age, p.BestCopy().Age)
	}
	copied := " last copied " + quantity.Ago(age.Round(time.Second))
	text := "the replicated shares were" + copied
	switch {
	case len(away) == 1:
		text = "share " + away[0].Name + " was" + copied
	case len(away) < len(shares):
		text = quantity.Count(int64(len(away)), "share") + " were" + copied
	}
	if len(away) < len(shares) {
		text += "; the rest is safe"
	}
	return control.Verdict{Text: text, Away: true}
}

// WithPaused adds the paused shares to the verdict on the assessed ones. They are the news if there are no others, or if
// a verdict without a problem has counted their parts as shares.
func (svc *Service) WithPaused(v control.Verdict, assessed, paused []health.Protection) control.Verdict {
	for _, p := range paused {
		v.Paused = append(v.Paused, svc.Protection(p))
	}
	if len(assessed) == 0 && len(paused) > 0 {
		v.Text = pausedText(paused, "all ", "replicated share")
		return v
	}
	hasRunningPart := func(outer health.Protection) bool {
		return slices.ContainsFunc(assessed, func(p health.Protection) bool { return slices.Contains(p.Node.Around(), outer.Node) })
	}
	partly := seq.Filter(paused, hasRunningPart)
	if len(partly) == 0 || v.Level != "" {
		return v
	}
	rest := "the rest is safe"
	if v.Away {
		rest = v.Text
	}
	v.Text = pausedText(partly, "", "share") + "; " + rest
	v.Headline = ""
	return v
}

// pausedText names one paused share, or counts several after a prefix.
func pausedText(paused []health.Protection, prefix, noun string) string {
	var age time.Duration
	for _, p := range paused {
		age = max(age, p.BestCopy().Age)
	}
	copied := " last copied " + quantity.Ago(age.Round(time.Second))
	wholes := health.Wholes(paused)
	if len(wholes) == 1 {
		return "share " + wholes[0].Name + " is paused; it was" + copied
	}
	return prefix + quantity.Count(int64(len(wholes)), noun) + " are paused; they were" + copied
}
