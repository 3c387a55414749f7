package web

import (
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/mesh/core/control"
)

// placeProgress is the progress bar of one place in the overview.
type placeProgress struct {
	Percent                           int // -1 if unknown
	Title, Left, Amounts, Runs, Ready string
	LimitURL                          string // empty unless this appliance can limit the place
}

// progressOf leaves out the routine runs, which would only move the page.
func (l locale) progressOf(st control.Status) (bars []placeProgress) {
	for _, p := range st.PlaceProgress {
		if p.IsRoutine(l.Now) {
			continue
		}
		bar := l.progressFigures(p)
		bar.Title = "Copying"
		if p.FirstCopy {
			bar.Title = "First copy"
		}
		switch vault, isVault := model.VaultOf(p.Pool); {
		case p.Source != st.Node.Appliance:
			bar.Title += " from " + l.Appliance(p.Source) + " to pool " + p.Pool
		case isVault:
			bar.Title += " to " + l.Place(p.Appliance, p.Pool)
			bar.LimitURL = link(vaultURL(vault), "do", "limit-vault")
		case p.Appliance == p.Source:
			bar.Title += " to pool " + p.Pool
		default:
			bar.Title += " to pool " + p.Pool + " on " + l.Appliance(p.Appliance)
			bar.LimitURL = link("/", "do", "limit", "appliance", p.Appliance)
		}
		bars = append(bars, bar)
	}
	return bars
}

func (l locale) progressFigures(p control.PlaceProgress) placeProgress {
	shown := placeProgress{Percent: -1, Left: "Estimating the time left", Amounts: l.Amount(p.DoneBytes) + " so far"}
	atLeast := ""
	if p.Unmeasured > 0 {
		atLeast = "at least "
	}
	if fraction, isKnown := p.Fraction(); isKnown {
		shown.Percent = int(100 * fraction)
		shown.Amounts = l.Amount(p.DoneBytes) + " of " + atLeast + l.Amount(p.TotalBytes)
	}
	if left, isKnown := p.Remaining(); isKnown && shown.Percent >= 0 {
		shown.Left = "About " + l.Span(left) + " left"
		shown.Ready = "Should finish " + l.When(l.Now.Add(left))
		if p.Unmeasured > 0 {
			shown.Left = "At least " + l.Span(left) + " left"
			shown.Ready = "Not every share is measured yet"
		}
	}
	shown.Runs = "Started " + l.When(p.StartedAt)
	if p.BytesPerSecond > 0 {
		shown.Runs += ", copying at " + l.Rate(p.BytesPerSecond)
	}
	if p.Waiting > 0 {
		shown.Runs += ", " + l.Number(p.Waiting) + " waiting"
	}
	if p.Paused {
		shown.Left = "Paused until its window opens"
	}
	return shown
}
