package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
	"btrmesh/internal/step"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/mesh/text/say"
)

// The summary leaves out places to stay within summaryLines, but always shows minPlaces.
const (
	summaryLines = 39 // one more for the prompt
	minPlaces    = 8
)

var levelStates = map[string]control.State{"": control.StateOK, control.Degraded: control.StateLate, control.Critical: control.StateFailed}

// summary returns the short status: the verdict, one line per place and one entry per cause. With shares, it has their table too,
// and then need not fit a screen.
func (s *session) summary(st control.Status, shares []control.Protection) string {
	head := append(s.verdictLines(st), say.UnprotectedElsewhere(st)...)
	text := s.headline(st, head)
	if len(shares) > 0 {
		text += "\n" + s.protectionTable(shares).text(s.out, true)
	}
	footer := fmt.Sprintf("%s, %s; %s. More: status --verbose", st.Node.Appliance, serviceWord(st.Node.ServiceOn), say.Members(st))
	tail := slices.Concat(s.progressLines(st), s.diskLines(st), s.vaultLines(st), s.reachLines(st), s.omissionLines(st),
		causeLines(st), []string{"", footer})
	places := say.Places(st)
	if len(places) == 0 {
		return text + plain(firstStep(st)...) + plain(tail...)
	}
	const framing = 2 // an empty line and the table's header
	shown := places
	if room := max(minPlaces, summaryLines-len(head)-len(tail)-framing); len(places) > room && len(shares) == 0 {
		shown = places[:room-1] // the last line counts the others
	}
	table := newTable([]string{"PLACE", ">SHARES", ">LAG", ">FREE", "~STATE"}, shown, func(p say.Place) row {
		return row{false, []cell{s.placeCell(p.Name), intCell(p.Shares), durationCell(p.LagSeconds), s.bytes(p.FreeBytes), coloured(p.Text, p.State)}}
	})
	text += "\n" + table.text(s.out, true)
	if rest := places[len(shown):]; len(rest) > 0 {
		states := each(rest, func(p say.Place) string { return say.CopyWord(p.State) })
		text += plain(fmt.Sprintf("    and %d more: %s", len(rest), say.Counts(states)))
	}
	return text + plain(tail...)
}

// progressLines has a line for each place that is being copied to, after an empty line.
func (s *session) progressLines(st control.Status) (lines []string) {
	for _, p := range st.PlaceProgress {
		if p.IsRoutine(s.now) {
			continue
		}
		title := "Copying"
		if p.FirstCopy {
			title = "First copy"
		}
		if p.Source != st.Node.Appliance {
			title += " from " + p.Source
		}
		lines = append(lines, title+" to "+s.place(p.Appliance+":"+p.Pool)+": "+strings.Join(s.PlaceFigures(p), ", ")+".")
	}
	if len(lines) == 0 {
		return nil
	}
	return append([]string{""}, lines...)
}

// diskLines describes the rotating disks, after an empty line.
func (s *session) diskLines(st control.Status) []string {
	if len(st.Disks) == 0 {
		return nil
	}
	return append([]string{""}, s.Disks(st.Disks, s.now)...)
}

// reachLines says how far back the history reaches in each place that is thinned, after an empty line.
func (s *session) reachLines(st control.Status) []string {
	reaches := say.Reaches(st)
	if len(reaches) == 0 {
		return nil
	}
	return append([]string{""}, each(reaches, func(r say.Reach) string { return s.Reach(r).String() })...)
}

// omissionLines says which files each vault leaves out, after an empty line.
func (s *session) omissionLines(st control.Status) []string {
	lines := say.Omissions(st.Protection, s.place)
	if len(lines) == 0 {
		return nil
	}
	return append([]string{""}, lines...)
}

// vaultLines says when the storage of each vault last answered, after an empty line. diskLines covers the rotating ones.
func (s *session) vaultLines(st control.Status) (lines []string) {
	for _, v := range st.Vaults {
		rotates := slices.ContainsFunc(st.Disks, func(d control.Disk) bool { return d.Appliance == st.Node.Appliance && d.Pool == v.Pool })
		if !rotates && !v.AnsweredAt.IsZero() {
			lines = append(lines, "Last answer from vault "+v.Name+": "+quantity.Ago(s.now.Sub(v.AnsweredAt).Round(time.Second))+".")
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return append([]string{""}, lines...)
}

// lastTestLines says when each place last passed a recovery test, after an empty line.
func (s *session) lastTestLines(st control.Status) []string {
	if len(st.RecoveryTests) == 0 {
		return nil
	}
	return append([]string{""}, each(st.RecoveryTests, func(t control.LastRecoveryTest) string {
		return "Recovery test of " + s.place(t.Appliance+":"+t.Pool) + ": " + say.LastRecoveryTest(t, s.now) + "."
	})...)
}

// verdictLines returns at least one line.
func (s *session) verdictLines(st control.Status) []string {
	if lines := s.Verdict(st.Verdict, s.now); len(lines) > 0 {
		return lines
	}
	return []string{quantity.Count(int64(len(st.Warnings)), "warning")}
}

// headline colours the first line of the verdict. It adds the caveat.
func (s *session) headline(st control.Status, lines []string) string {
	first, level := lines[0], st.Verdict.Level
	if caveat := say.Caveat(st); caveat != "" {
		first += caveat
		level = control.Degraded
	}
	return s.out.paint(tones[string(levelStates[level])], shell.Plain(first)) + "\n" + plain(lines[1:]...)
}

func firstStep(st control.Status) []string {
	switch {
	case len(st.Send) > 0 || len(st.Receive) > 0:
		return nil
	case st.MeshSize() > 1:
		return []string{"  " + hint.Protect.Intro("protect all shares").String()}
	case len(st.Protection) > 0: // a disk has the shares of a lost appliance, and their warning leads to the recovery
		return nil
	}
	return each(stepsOfLoneAppliance(st), func(line string) string { return "  " + line })
}

// stepsOfLoneAppliance returns the ways to a first copy, the best one first.
func stepsOfLoneAppliance(st control.Status) []string {
	if i := slices.IndexFunc(st.Warnings, func(c control.Condition) bool { return c.Code == warncode.PoolNone }); i >= 0 {
		return st.Warnings[i].Hints.Strings()
	}
	steps := each(say.ProtectHints(st.Destinations).Strings(), func(fix string) string { return "protect all shares: " + fix })
	recoveries := each(st.FoundVaults, func(dir string) string {
		return step.RecoverFrom(dir).Intro("get the shares of a lost appliance back").String()
	})
	steps = append(recoveries, steps...)
	if len(steps) == 0 {
		steps = []string{hint.Protect.WithBlank("--to", "MOUNT-POINT").Intro("mount a disk, then").String()}
	}
	return append(steps, hint.PairInvite.Intro("or pair another appliance").String())
}

// causeLines lists each cause with its hints, after an empty line.
func causeLines(st control.Status) []string {
	if len(st.Causes) == 0 {
		return nil
	}
	lines := []string{""}
	for _, c := range st.Causes {
		label := c.Level
		if c.Expected {
			label = "pending"
		}
		lines = append(lines, label+": "+c.Text.String())
		lines = append(lines, each(c.Hints.Strings(), func(fix string) string { return "  hint: " + fix })...)
	}
	return lines
}

// shareSummary returns the status of the shares that a name selects.
func (s *session) shareSummary(st control.Status) string {
	sections := each(st.Shares, func(share control.ShareStatus) string { return s.shareSection(share, st) })
	return s.headline(st, s.verdictLines(st)) + strings.Join(sections, "") + plain(s.omissionLines(st)...) + plain(causeLines(st)...)
}

// shareSection describes one share of st, with its nested subvolumes.
func (s *session) shareSection(share control.ShareStatus, st control.Status) string {
	title := share.Share + " on " + share.Appliance + say.Prefixed(":", share.Pool)
	text := plain("", title+s.Size(", about %s", share.SizeBytes))
	if len(share.Places) > 0 {
		text += plain("  " + s.Span(share.Span))
	}
	var own control.Protection
	var nested []string
	for _, p := range st.Shown() {
		switch {
		case p.Appliance != share.Appliance || p.Pool != share.Pool:
		case p.Share == share.Share:
			own = p
		default:
			nested = append(nested, strings.ReplaceAll(p.State, "_", " "))
		}
	}
	if len(nested) > 0 {
		text += plain("  " + say.Tally(len(nested), "nested subvolume", nested))
	}
	if share.Routine != nil {
		text += plain("  "+say.Routine(*share.Routine), "    to undo it: "+share.Routine.Undo.String())
	}
	if table := s.copiesTable(share, own.AllCopies()); len(table.rows) > 0 {
		text += "\n" + table.text(s.out, true)
	}
	hasMoved := slices.ContainsFunc(st.Send, func(t control.Task) bool {
		return t.Pool == share.Pool && t.Share == share.Share && t.ShareLeft
	})
	if own.State == "" && !hasMoved {
		protect := hint.Protect.For(share.Pool + ":" + share.Share)
		if share.Appliance != st.Node.Appliance {
			protect = protect.On(share.Appliance)
		}
		text += plain("  " + protect.Intro("protect it").String())
	}
	return text
}

// copiesTable lists the copies of a share, and the snapshots on its source.
func (s *session) copiesTable(share control.ShareStatus, copies []control.Copy) *table {
	t := &table{titles: []string{"PLACE", ">AGE", ">SNAPSHOTS", "OLDEST", "~STATE"}}
	add := func(appliance, pool string, age *float64, state cell) {
		count, oldest := textCell(""), textCell("")
		for _, p := range share.Places {
			if p.Appliance == appliance && p.Pool == pool {
				count = intCell(p.Snapshots)
				oldest = s.at(p.OldestAt)
			}
		}
		t.rows = append(t.rows, row{false, []cell{s.placeCell(appliance + ":" + pool), durationCell(age), count, oldest, state}})
	}
	isSource := func(p control.PlaceSpan) bool { return p.Appliance == share.Appliance && p.Pool == share.Pool }
	if slices.ContainsFunc(share.Places, isSource) {
		add(share.Appliance, share.Pool, nil, textCell("source"))
	}
	for _, c := range copies {
		add(c.Appliance, c.Pool, c.AgeSeconds, textCell(cmp.Or(say.CopyNote(c, s.now), say.CopyWord(c.Health.State))))
	}
	return t
}
