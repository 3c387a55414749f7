package manifest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/pelletier/go-toml/v2"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/mesh/commands/policy"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/core/setting"
	"btrmesh/mesh/facts/effective"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
	"btrmesh/state/task"
)

// document builds TOML text with the keys in the order of the calls. It keeps the first error.
type document struct {
	strings.Builder
	omitsAway     bool
	omitsThinning bool
	omitsIgnore   bool
	err           error
}

// awayOffDirective is a line that makes away = 'off' the default of a document, in which an omitted key
// otherwise leaves its setting alone.
const awayOffDirective = "# btrmesh: away is off unless set"

// thinningOffDirective does the same for when-full and keep-at-least.
const thinningOffDirective = "# btrmesh: when-full and keep-at-least have their defaults unless set"

// ignoreOffDirective does the same for ignore and ignore-caches.
const ignoreOffDirective = "# btrmesh: no files are ignored unless set"

func (d *document) table(kind string) { d.WriteString("\n[[" + kind + "]]\n") }

func put[T string | []string | bool | int64](d *document, key string, value T) {
	d.err = cmp.Or(d.err, toml.NewEncoder(d).Encode(map[string]T{key: value}))
}

// Stored is the state that a document describes.
type Stored struct {
	Policies []state.Policy
	Tasks    []state.Task
	Places   []state.Place
	Grants   []state.Grant
	Members  map[certs.ID]policy.Standing

	options optionValues
}

// Format returns the document for the stored state. It omits archived tasks and recovered ones that wait for trust. Of the
// tasks that a policy maintains, it has only the exceptions.
func Format(stored Stored, nameOf func(certs.ID) string) (string, error) {
	d := new(document)
	places := map[state.PolicyTarget]task.Layer{}
	for _, p := range stored.Places {
		places[p.ID] = p.Settings
	}
	for _, p := range stored.Policies {
		d.policy(p, nameOf)
		for _, t := range stored.Tasks {
			if t.Policy == p.Name && t.Phase != task.Archived {
				d.exception(t, effective.Of(t, p.Settings, places[t.Place()]), nameOf)
			}
		}
	}
	for _, p := range stored.Places {
		d.place(p, nameOf)
	}
	members := stored.Members
	implied := impliedTasks(stored.Tasks)
	for _, t := range stored.Tasks {
		isOwners := t.Policy == "" && t.RelayedWith == "" && !implied[t.Name]
		if isOwners && !t.Unconfirmed && t.Phase != task.Archived && lifecycle.KindOf(t) != lifecycle.Restore {
			d.task(t, nameOf)
		}
	}
	for _, forAll := range []bool{false, true} { // a new grant to one member would inherit from the one for all
		for _, g := range stored.Grants {
			if g.IsForAll() == forAll {
				d.grant(g, members, nameOf)
			}
		}
	}
	byName := func(a, b certs.ID) int { return cmp.Or(cmp.Compare(nameOf(a), nameOf(b)), a.Compare(b)) }
	for _, id := range slices.SortedFunc(maps.Keys(members), byName) {
		d.appliance(id, nameOf(id), members[id])
		d.options(stored.options, OfMember, id.String())
	}
	d.optionTables(stored.options)
	var directives string
	if d.omitsAway {
		directives += awayOffDirective + "\n"
	}
	if d.omitsThinning {
		directives += thinningOffDirective + "\n"
	}
	if d.omitsIgnore {
		directives += ignoreOffDirective + "\n"
	}
	return strings.TrimPrefix(directives+d.String(), "\n"), d.err
}

// impliedTasks returns the names of the tasks that the table of another one brings back.
func impliedTasks(all []state.Task) map[string]bool {
	implied := map[string]bool{}
	for _, t := range all {
		if t.Phase == task.Archived {
			continue
		}
		for _, part := range sharetree.PartsFollowing(t, all) {
			implied[part.Name] = true
		}
	}
	return implied
}

func (d *document) grant(g state.Grant, members map[certs.ID]policy.Standing, nameOf func(certs.ID) string) {
	d.table("grant")
	put(d, "pool", g.PoolName)
	if g.IsForAll() {
		put(d, "all-members", true)
	} else {
		put(d, "appliance", nameOf(g.Peer))
	}
	var except []string
	for _, id := range g.Except {
		if _, isMember := members[id]; isMember {
			except = append(except, nameOf(id))
		}
	}
	if len(except) > 0 {
		put(d, "except", except)
	}
	put(d, "quota", input.SizeText(int64(g.QuotaBytes)))
	put(d, "min-keep", input.SecondsText(int64(g.MinKeep/time.Second)))
	if g.GuardOff {
		put(d, "guard", "off")
	} else if g.GuardPercent > 0 {
		put(d, "guard", fmt.Sprintf("%d%%", g.GuardPercent))
	}
	put(d, "share", append([]string{}, g.Shares...))
}

func (d *document) appliance(id certs.ID, name string, s policy.Standing) {
	d.table("appliance")
	put(d, "name", name)
	put(d, "id", id.String())
	if s.Trust != state.TrustUndecided {
		put(d, "trusted", s.Trust == state.TrustGiven)
	}
	if s.Draining {
		put(d, "drained", true)
	}
	if s.NamedByRecovery {
		put(d, "recovered", true)
	}
}

func (d *document) policy(p state.Policy, nameOf func(certs.ID) string) {
	d.table("policy")
	put(d, "name", p.Name)
	if len(p.Shares) == 0 {
		put(d, "all", true)
	} else {
		put(d, "share", p.Shares)
	}
	put(d, "exclude", append([]string{}, p.Exclude...))
	var targets []string
	for _, to := range p.Targets {
		target := nameOf(to.Appliance)
		if to.Pool != "" {
			target += ":" + to.Pool
		}
		targets = append(targets, target)
	}
	if len(targets) > 0 {
		put(d, "to", targets)
	} else {
		put(d, "copies", p.Copies)
	}
	put(d, "replace-after", input.SecondsText(int64(p.ReplaceAfter/time.Second)))
	put(d, "enabled", !p.Disabled)
	d.settings(p.Settings)
	if slices.ContainsFunc(targets, setting.IsVaultTarget) {
		d.ignored(p.Settings)
	}
}

func (d *document) task(t state.Task, nameOf func(certs.ID) string) {
	d.table("task")
	put(d, "name", t.Name)
	if lifecycle.KindOf(t) == lifecycle.Relay {
		put(d, "share", t.Share)
	} else {
		put(d, "share", t.PoolName+":"+t.Share)
	}
	if t.LocalOnly {
		put(d, "local-only", true)
		t.KeepTarget = ""
	} else {
		put(d, "to", nameOf(t.Target))
		put(d, "pool", t.TargetPool)
	}
	if lifecycle.KindOf(t) != lifecycle.Relay {
		put(d, "recursive", t.Scope != task.Alone)
	}
	if t.Scope != task.Alone {
		put(d, "exclude", append([]string{}, t.Exclusions.Paths()...))
	}
	put(d, "enabled", t.Enabled)
	d.settings(t.Settings)
	if model.IsVault(t.TargetPool) {
		d.ignored(t.Settings)
	}
}

func (d *document) ignored(s task.Settings) {
	if !s.IgnoresFiles() {
		d.omitsIgnore = true
		return
	}
	put(d, "ignore", s.Filter().Patterns.List())
	put(d, "ignore-caches", s.IgnoreCaches)
}

func (d *document) settings(s task.Settings) {
	for _, f := range setting.Inputs() {
		if f.Name == "away" && !s.MayBeAway() {
			d.omitsAway = true
			continue
		}
		if (f.Name == "when-full" && s.WhenFull == "") || (f.Name == "keep-at-least" && s.KeepAtLeast == "") {
			d.omitsThinning = true
			continue
		}
		if text := f.Text(s); text != "" && f.Form == setting.Value {
			put(d, f.Name, text)
		}
	}
}
