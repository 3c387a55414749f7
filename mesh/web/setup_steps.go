package web

import (
	"fmt"
	"slices"
	"strings"

	"btrmesh/files/fileapi"
	"btrmesh/internal/seq"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/sharecount"
)

// stepName identifies a step of the set-up. The names of skipped steps are stored.
type stepName string

const (
	dataStep    stepName = "data"
	pairStep    stepName = "pair"
	poolStep    stepName = "pool"
	protectStep stepName = "protect"
	alertStep   stepName = "alert"
	restoreStep stepName = "restore"
)

var stepNames = []stepName{dataStep, pairStep, poolStep, protectStep, alertStep, restoreStep}

// stepState is the word for the state of a step.
type stepState string

const (
	stepToDo      stepState = "To do"
	stepWaiting   stepState = "Waiting" // for an earlier step or another appliance
	stepDone      stepState = "Done"
	stepSkipped   stepState = "Skipped"
	stepNotNeeded stepState = "Not needed"
)

// Tone returns the colour of the state.
func (s stepState) Tone() tone {
	if s == stepDone {
		return good
	}
	return idle
}

// IsOpen reports whether the step keeps the set-up from being finished.
func (s stepState) IsOpen() bool { return s == stepToDo || s == stepWaiting }

// setupStep is one step of the set-up.
type setupStep struct {
	Name        stepName
	Title, Icon string
	State       stepState
	Text        string
	Problem     string // may be empty
	Actions     []stepAction
	IsCurrent   bool // the first open step that needs the owner
}

// stepAction is a button of a step. It has either Do or URL.
type stepAction struct {
	Label  string
	Do     string // an action on the set-up page
	Posts  bool   // Do needs no form
	URL    string // of a page of this appliance
	Remote string // instead of URL, the address of another appliance's page
}

// setupFacts is the state of the daemon from which the steps follow.
type setupFacts struct {
	locale
	status   control.Status
	vaults   []control.Vault
	channels []control.AlertChannel
	restored fileapi.RestoreTest
	skipped  []string
}

// steps returns all steps in order.
func (f setupFacts) steps() []setupStep {
	steps := []setupStep{f.data(), f.pair(), f.pool(), f.protect(), f.alert(), f.restore()}
	for i := range steps {
		if steps[i].State.IsOpen() && slices.Contains(f.skipped, string(steps[i].Name)) {
			steps[i].State = stepSkipped
		}
	}
	isNext := func(s setupStep) bool {
		isCopying := s.Name == protectStep && len(f.copying()) > 0 // that can take days, and needs nobody
		return s.State.IsOpen() && !isCopying
	}
	current := slices.IndexFunc(steps, isNext)
	if current < 0 {
		current = slices.IndexFunc(steps, func(s setupStep) bool { return s.State.IsOpen() })
	}
	if current >= 0 {
		steps[current].IsCurrent = true
	}
	return steps
}

func (f setupFacts) others() []control.Appliance {
	return seq.Filter(f.status.Appliances, func(a control.Appliance) bool { return !a.Self })
}

// copying returns the tasks that copy a share to another place.
func (f setupFacts) copying() []control.Task {
	return seq.Filter(f.status.Send, func(t control.Task) bool { return t.Enabled && !t.LocalOnly })
}

func (f setupFacts) pair() setupStep {
	step := setupStep{Name: pairStep, Title: "Add a place for the copies", Icon: "nas", State: stepToDo}
	var names []string
	for _, a := range f.others() {
		names = append(names, a.Name)
	}
	if len(names) > 0 {
		step.State = stepDone
		step.Text = "Paired with " + someNames(names) + "."
		return step
	}
	if i := slices.IndexFunc(f.vaults, func(v control.Vault) bool { return v.Confirmed }); i >= 0 {
		step.State = stepDone
		step.Icon = "vault"
		step.Text = "Your copies can go to vault " + f.vaults[i].Name + "."
		return step
	}
	if len(f.vaults) > 0 {
		name := f.vaults[0].Name
		step.Icon = "vault"
		step.Text = "Vault " + name + " counts once you have typed the key from its recovery sheet."
		step.Actions = []stepAction{
			{Label: "Show the recovery sheet", URL: sheetURL(name)}, {Label: "Confirm key…", URL: link(vaultURL(name), "do", "confirm-vault")},
		}
		return step
	}
	if tasks := f.copying(); len(tasks) > 0 {
		step.State = stepDone
		step.Icon = "usb"
		step.Text = "Your copies go to " + f.Place(tasks[0].Target, tasks[0].TargetPool) + "."
		return step
	}
	step.Text = "Use a USB disk, an SSH server, a bucket or a second appliance. " +
		"To pair two appliances, create an invitation on one, and paste it on the other."
	pairing := []stepAction{{Label: "Create an invitation…", Do: "invite"}, {Label: "Paste an invitation…", Do: "join"}}
	alone := []stepAction{{Label: "Add a USB disk…", Do: "add-disk"}, {Label: "Add another kind of place…", Do: "add-place"}}
	step.Actions = slices.Concat(pairing, alone)
	if unused := f.status.Destinations; len(unused) > 0 {
		step.Icon = "usb"
		step.Text = "The disk at " + unused[0].To + " can take the copies. So can an SSH server, a bucket or a second appliance."
		step.Actions = slices.Concat(alone, pairing)
	}
	return step
}

// isAlone reports whether the set-up has yet to provide a place for copies.
func (f setupFacts) isAlone() bool {
	return len(f.others()) == 0 && len(f.vaults) == 0 && len(f.copying()) == 0 && !slices.Contains(f.skipped, string(pairStep))
}

// grants describes the pools that accept copies from this appliance, and its own that accept copies.
func (f setupFacts) grants() (outgoing, incoming []string) {
	for _, p := range f.status.Pools {
		if !p.Self && grantOf(p, f.status.Node.Appliance) != nil {
			outgoing = append(outgoing, p.Name+" on "+p.Appliance)
		}
		for _, g := range p.ReceivesFrom {
			if p.Self && g.Appliance != p.Appliance {
				incoming = append(incoming, g.Appliance+" in "+p.Name)
			}
		}
	}
	return outgoing, incoming
}

func (f setupFacts) pool() setupStep {
	step := setupStep{Name: poolStep, Title: "Choose a pool for the copies", Icon: "folder", State: stepDone}
	others := f.others()
	if len(others) == 0 {
		step.State = stepWaiting
		step.Text = "Each appliance decides which of its pools holds the copies of the other one."
		if !f.isAlone() {
			step.State = stepNotNeeded
		}
		return step
	}
	outgoing, incoming := f.grants()
	var sentences []string
	switch {
	case len(outgoing) > 0:
		sentences = append(sentences, "Your copies can go to "+someNames(outgoing)+".")
	case f.hasShares():
		step.State = stepWaiting
		other := others[0]
		sentences = append(sentences, other.Name+" accepts no copies from here yet. Choose a pool in its set-up.")
		if other.WebURL != "" {
			step.Actions = append(step.Actions, stepAction{Label: "Open " + other.Name, Remote: other.WebURL + strings.TrimPrefix(setupPath, "/")})
		}
	case len(incoming) == 0:
		step.State = stepToDo
	}
	if len(incoming) > 0 {
		sentences = append(sentences, "This appliance accepts copies from "+someNames(incoming)+".")
	} else {
		sentences = append(sentences, "This appliance accepts no copies.")
		step.Actions = append(step.Actions, stepAction{Label: "Accept copies here…", Do: "accept-copies"})
	}
	step.Text = strings.Join(sentences, " ")
	return step
}

// ownShares returns the shares of this appliance that have a task or policy, with their parts.
func (f setupFacts) ownShares() []control.Protection {
	return seq.Filter(f.status.Protection, func(p control.Protection) bool { return p.Appliance == f.status.Node.Appliance })
}

// ownCopies counts the shares of this appliance that have a task or policy, and those of them that have an intact copy.
func (f setupFacts) ownCopies() (shares, copied int64) {
	own := f.ownShares()
	uncopied := sharesWhere(own, func(p control.Protection) bool { return p.IntactCopies == 0 })
	return countShares(own), countShares(own) - int64(len(uncopied))
}

func (f setupFacts) protect() setupStep {
	step := setupStep{Name: protectStep, Title: "Protect your shares", Icon: "shield", State: stepToDo}
	unprotected := int64(len(sharecount.WithoutTask(f.status.Verdict)))
	shares, copied := f.ownCopies()
	switch {
	case f.onlyHoldsCopies():
		step.State = stepNotNeeded
		step.Text = "This appliance has no shares of its own."
	case !f.hasShares():
		step.State = stepWaiting
		step.Text = "There is no share to protect yet."
	case len(f.copying()) == 0 && shares > 0:
		step.State = stepWaiting
		step.Text = "The shares are chosen, but nothing copies them yet."
		step.Actions = []stepAction{{Label: "See the policies", URL: "/policies"}}
	case len(f.copying()) == 0 && f.isAlone():
		step.State = stepWaiting
		step.Text = "Once there is a place for the copies, choose the shares to copy and how long to keep their restore points."
	case len(f.copying()) == 0:
		step.Text = "Choose how often to copy " + f.Count(unprotected, "share") + ", and how long to keep the restore points."
		step.Actions = []stepAction{{Label: "Protect shares…", Do: "add-policy"}}
	default:
		step.State = stepDone
		if copied == 0 {
			step.State = stepWaiting
		}
		step.Text = fmt.Sprintf("First copy complete for %d of %s.", copied, f.Count(shares, "share"))
		if unprotected > 0 {
			step.Text += " Not protected: " + someNames(f.status.Verdict.WithoutTask) + "."
		}
		if copied < shares {
			step.Actions = []stepAction{{Label: "See the progress", URL: "/"}}
		}
		for _, p := range seq.Filter(placesIn(f.status, f.vaults), func(p storagePlace) bool { return p.IsUnused }) {
			step.Text += " Nothing is copied to " + p.Name + " yet."
			step.Actions = append(step.Actions, stepAction{Label: "Use " + p.Name + "…", URL: link(setupPath, "do", "protect", "to", p.Address())})
		}
	}
	return step
}

func (f setupFacts) alert() setupStep {
	step := setupStep{Name: alertStep, Title: "Hear about problems", Icon: "bell", State: stepToDo}
	channels := messageChannels(f.channels)
	var failures []string
	for _, c := range f.channels {
		if c.Problem != "" {
			failures = append(failures, c.Name+" failed: "+c.Problem)
		}
	}
	step.Problem = strings.Join(failures, "; ")
	testAgain := []stepAction{{Label: "Send test alert", Do: "test-alert", Posts: true}, {Label: "Change channels", URL: "/alerts"}}
	switch i := slices.IndexFunc(channels, func(c control.AlertChannel) bool { return channelTone(c) == good }); {
	case i >= 0:
		step.State = stepDone
		step.Text = channels[i].Name + " accepted a test alert " + f.When(channels[i].TestedAt) + "."
		if step.Problem != "" {
			step.Actions = testAgain
		}
	case len(channels) == 0:
		step.Text = "Get a message on your phone or by mail when a share is not safe."
		step.Actions = []stepAction{{Label: "Add an app or webhook…", Do: "add-channel"}, {Label: "Add mail…", Do: "add-mail-channel"}}
	default:
		step.Text = "Send a test alert, and check that it arrives."
		step.Actions = testAgain
	}
	return step
}

func (f setupFacts) restore() setupStep {
	step := setupStep{Name: restoreStep, Title: "Restore a test file", Icon: "back", State: stepToDo}
	step.Text = "Get one file back from its copy under a new name. Nothing is overwritten."
	_, copied := f.ownCopies()
	switch {
	case !f.restored.TestedAt.IsZero():
		step.State = stepDone
		step.Text = f.describeRestoreTest(f.restored)
	case f.onlyHoldsCopies():
		step.State = stepNotNeeded
		step.Text = "Test this on the appliance that has the shares."
	case len(f.copying()) == 0 && slices.Contains(f.skipped, string(protectStep)):
		step.State = stepNotNeeded
		step.Text = "No share has a copy to restore from."
	case copied == 0:
		step.State = stepWaiting
		step.Text = "Once the first copy is complete, get one file back from it."
	default:
		step.Actions = []stepAction{{Label: "Restore a test file…", Do: "test-restore"}}
	}
	return step
}

func (l locale) describeRestoreTest(t fileapi.RestoreTest) string {
	appliance, pool, _ := strings.Cut(t.Location, ":")
	place := l.Place(appliance, pool)
	return fmt.Sprintf("Restored %s from %s %s. It matches the original, and you can delete it.", t.To, place, l.When(t.TestedAt))
}
