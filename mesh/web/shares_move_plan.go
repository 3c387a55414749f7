package web

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
	"btrmesh/mesh/web/form"
)

// movePlan describes the plan or the result of a rollback, handover, failover or failback.
type movePlan struct {
	locale
	control.ShareOperation
	self   string
	isUndo bool
}

// changed returns the shares that the operation changes.
func (p movePlan) changed() []control.ShareChange {
	return seq.Filter(p.Shares, func(c control.ShareChange) bool { return c.Error == nil && !c.Unchanged })
}

// address returns the name by which a request selects a share.
func (p movePlan) address(c control.ShareChange) string {
	isLocal := p.Kind == control.KindRollback || p.Kind == control.KindHandover || p.Kind == control.KindTakeBack
	if isLocal && c.Pool != "" {
		return c.Pool + ":" + c.Subject()
	}
	return c.Subject()
}

// figures matches the numbers in a text that are not part of a name.
var figures = regexp.MustCompile(`(^| )\d[\d.]*`)

func (p movePlan) consequences(selection form.ShareSelection) *form.Consequences {
	result := form.Consequences{Cautions: p.cautions()}
	var planned []form.ShareChoice
	for _, c := range p.Shares {
		address := p.address(c)
		value := address
		if c.Replica != "" && !strings.HasPrefix(c.Replica, c.Share+"@") { // the share has another name on its source
			value = c.Replica
		}
		if slices.Contains(selection.Chosen, c.Replica) || (len(selection.Chosen) == 1 && len(p.Shares) == 1) { // it may get another name
			value = cmp.Or(selection.Chosen[max(0, slices.Index(selection.Chosen, c.Replica))], address)
		}
		planned = append(planned, form.ShareChoice{Value: value, Label: address, Checked: true, Note: p.note(c), Failed: c.Error != nil})
		result.Identity = append(result.Identity, fmt.Sprintf("%q %s %t", address, p.stateIdentity(c), c.Error == nil))
	}
	for _, caution := range result.Cautions {
		result.Identity = append(result.Identity, figures.ReplaceAllString(caution.String(), ""))
	}
	slices.Sort(result.Identity)
	selection.Offered = slices.Concat(selection.Offered, p.Offered)
	result.Shares = selection.Choices(planned)
	if p.Restore != nil {
		result.Plan = p.previewOf(p.Restore)
		result.Plan.IsFolded = !slices.ContainsFunc(result.Plan.Rows, func(row form.RestoreRow) bool { return row.IsDoubtful })
	}
	if len(p.changed()) > 0 {
		result.Changes = p.changes()
		result.Kept = p.kept()
		result.Undo = p.undo()
	}
	return &result
}

// stateIdentity names the state that the user agrees to. The other operations take the latest one.
func (p movePlan) stateIdentity(c control.ShareChange) string {
	if p.Kind == control.KindRollback {
		return c.Snapshot
	}
	return ""
}

func (p movePlan) cautions() hint.List {
	list := slices.Clone(p.Warnings)
	for _, c := range p.Shares {
		list = append(list, c.Warnings...)
	}
	return list
}

// note describes the change of one share.
func (p movePlan) note(c control.ShareChange) string {
	switch {
	case c.Error != nil:
		return sentence(p.plain(c.Error.Msg))
	case c.Unchanged:
		return "Needs no change"
	}
	var parts []string
	if !c.TakenAt.IsZero() {
		parts = append(parts, "as of "+p.Exactly(c.TakenAt))
	}
	if f := c.Files; f != nil {
		parts = append(parts, p.Count(f.Restored+f.Replaced+f.Removed, "file")+" changed")
	}
	if c.Nested > 0 {
		parts = append(parts, "with "+p.Count(c.Nested, "nested subvolume"))
	}
	return say.Capital(strings.Join(parts, ", "))
}

func (p movePlan) changes() []string {
	changes := p.changesOfKind()
	for _, c := range p.Shares {
		if c.StaysWritable {
			changes = append(changes, "As an exception, "+c.Subject()+" stays writable, so keep clients away from it.")
		}
	}
	return changes
}

func (p movePlan) changesOfKind() []string {
	switch p.Kind {
	case control.KindHandover:
		return []string{
			"The shares become read-only on " + p.self + ", and their last changes go to " + p.Peer + ".",
			"Nobody can write to them until you take them over on " + p.Peer + ".",
		}
	case control.KindTakeBack:
		return []string{"The shares become writable on " + p.self + " again, and their copies resume."}
	case control.KindLeave:
		return []string{
			"The old shares on " + p.self + " become read-only, and all of their tasks stop, including those to vaults.",
			"Changes that never reached " + p.Peer + " are pinned here. They are not sent.",
		}
	case control.KindUndo:
		return []string{
			"The shares become read-only on " + p.self + ", and " + p.Peer + " copies its own shares here again.",
			"Nothing that was written here goes to " + p.Peer + ".",
		}
	case control.KindRollback:
		if !slices.ContainsFunc(p.Shares, func(c control.ShareChange) bool { return c.Folder == "" }) {
			return append(p.fileChanges(), "Every edit in the folder since that time is undone too. Close any files that are open in it.",
				"The rest of the share stays as it is.")
		}
		return append(p.fileChanges(), "Every edit since that time is undone too. Close any files that are open in these shares.")
	}
	list := append([]string{"The shares become live on " + p.self + ". Point their clients there afterwards."}, p.fileChanges()...)
	var targets []string
	for _, c := range p.changed() {
		targets = append(targets, c.Targets...)
	}
	if slices.Sort(targets); len(targets) > 0 {
		list = append(list, "From then on they are copied to "+strings.Join(slices.Compact(targets), " and ")+".")
	}
	return list
}

// fileChanges sums up the changes in place.
func (p movePlan) fileChanges() (list []string) {
	var sum control.FileChanges
	isCounted := false
	for _, c := range p.changed() {
		switch {
		case c.Files != nil:
			isCounted = true
			sum.Restored += c.Files.Restored
			sum.Replaced += c.Files.Replaced
			sum.Removed += c.Files.Removed
		case p.Kind != control.KindRollback:
		case !c.InPlace:
			list = append(list, c.Subject()+" is created again.")
		case c.FetchedFrom != "":
			list = append(list, c.Subject()+" is first fetched from "+p.Target(c.FetchedFrom)+", so its files are not counted here.")
		}
	}
	if !isCounted {
		return list
	}
	return append([]string{fmt.Sprintf("Files: %s brought back, %s replaced and %s removed.",
		p.Number(sum.Restored), p.Number(sum.Replaced), p.Number(sum.Removed))}, list...)
}

// savedUntil returns when the first pin of a previous state ends, and whether there is such a pin.
func (p movePlan) savedUntil() (until time.Time, isSaved bool) {
	for _, c := range p.changed() {
		isSaved = isSaved || c.InPlace
		if c.InPlace && !c.SavedUntil.IsZero() && (until.IsZero() || c.SavedUntil.Before(until)) {
			until = c.SavedUntil
		}
	}
	return until, isSaved
}

// pin says how long the state before the operation is kept. It is empty if nothing is replaced.
func (p movePlan) pin() string {
	switch until, isSaved := p.savedUntil(); {
	case !isSaved:
		return ""
	case until.IsZero():
		return "pinned until you unpin it"
	default:
		return "pinned at least until " + p.Date(until)
	}
}

func (p movePlan) kept() (list []string) {
	if pin := p.pin(); pin != "" {
		list = append(list, "The shares as they are now on "+p.self+", in a restore point that is "+pin+". You can get single files from it.")
	}
	if p.Kind == control.KindFailover || p.Kind == control.KindFailback {
		list = append(list, "Whatever is on "+p.Peer+".")
	}
	if slices.Contains([]string{control.KindHandover, control.KindTakeBack, control.KindUndo, control.KindLeave}, p.Kind) {
		return append(list, "All files and restore points.")
	}
	return append(list, "All other restore points.")
}

func (p movePlan) undo() string {
	switch p.Kind {
	case control.KindHandover:
		return "Choose Undo handover on the overview, as long as " + p.Peer + " has not taken the shares over."
	case control.KindTakeBack:
		return "Hand the shares over again."
	case control.KindFailover:
		return "Hand the shares over to " + p.Peer + " once it works, and fail back there."
	case control.KindLeave:
		return "Hand the shares over on " + p.Peer + ", and fail back here."
	case control.KindUndo:
		return "Fail over again. That pins the shares as they are here, and gives them the newest state from " + p.Peer + "."
	case control.KindFailback:
		return "Hand the shares over to " + p.Peer + " again, and fail over there."
	}
	if p.pin() == "" {
		return "Nothing is overwritten. Delete the share if you do not want it."
	}
	if p.isUndo {
		return "On the page of a share, choose that restore point and roll back to it."
	}
	return "Choose Undo rollback on the page of a share, as long as that restore point is kept."
}

// outcome describes the result, apart from its notice.
func (p movePlan) outcome() form.Outcome {
	result := form.Outcome{Hints: slices.Concat(p.cautions(), p.Next)}
	if p.Kind == control.KindHandover { // the overview has the next steps, and drops them once the other appliance has acted
		result = form.Outcome{Hints: p.cautions(), Next: "/"}
	}
	for _, c := range p.Shares {
		result.Details = append(result.Details, p.result(c))
	}
	if pin := p.pin(); pin != "" {
		result.Details = append(result.Details, phrase.Sprintf("The previous state is a restore point that is %s.", pin))
	}
	return result
}

// result says what has happened to one share.
func (p movePlan) result(c control.ShareChange) phrase.Text {
	switch {
	case c.Error != nil:
		return phrase.Sprintf("%s: %s", c.Subject(), c.Error.Msg)
	case c.Unchanged:
		return phrase.Sprintf("%s needed no change.", c.Subject())
	case c.StaysWritable:
		return phrase.Sprintf("%s is handed over but stays writable, so keep clients away.", c.Subject())
	case p.Kind == control.KindUndo:
		return phrase.Sprintf("%s belongs to %s again.", c.Subject(), p.Peer)
	case p.Kind == control.KindHandover, p.Kind == control.KindLeave:
		return phrase.Sprintf("%s is read-only here.", c.Subject())
	case p.Kind == control.KindRollback:
		return phrase.Sprintf("%s is as it was %s.", c.Subject(), p.When(c.TakenAt))
	default:
		return phrase.Sprintf("%s is live%s, as it was on %s %s.",
			c.Subject(), say.Prefixed(" at ", c.Path), p.Peer, p.When(c.TakenAt))
	}
}
