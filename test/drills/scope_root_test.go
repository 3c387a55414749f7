//go:build root

package drills

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// A touchedShare is a share or part that a dry run would change.
type touchedShare struct {
	Pool  string // empty if the command does not say
	Share string
}

// originalNames undoes the changes of names in a failover to Rockstor.
var originalNames = strings.NewReplacer("@home", "@/home", "@root", "@", "Family-Photos", "Family Photos", "projects-2", "projects")

// touchedBy returns every share in the JSON output of a dry run.
func touchedBy(r result) ([]touchedShare, error) {
	var touched []touchedShare
	for decoder := json.NewDecoder(strings.NewReader(r.stdout)); decoder.More(); {
		var value any
		if err := decoder.Decode(&value); err != nil {
			return nil, fmt.Errorf("decode %s: %w", r, err)
		}
		touched = append(touched, sharesIn(value)...)
	}
	return touched, nil
}

func sharesIn(value any) []touchedShare {
	var shares []touchedShare
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			shares = append(shares, sharesIn(element)...)
		}
	case map[string]any:
		if onlyChangesSettings(value) {
			return nil
		}
		if name, _ := value["share"].(string); name != "" {
			pool, _ := value["pool"].(string)
			return []touchedShare{{Pool: pool, Share: name}}
		}
		delete(value, "policy") // it lists the unchanged shares too
		for _, field := range value {
			shares = append(shares, sharesIn(field)...)
		}
	}
	return shares
}

// withSharesOfTasks resolves the answer of a snapshot command, which repeats the name of a task if it was given one.
func (a *appliance) withSharesOfTasks(touched []touchedShare) []touchedShare {
	resolved := slices.Clone(touched)
	for _, t := range a.status().Tasks {
		if i := slices.Index(touched, touchedShare{Share: t.Name}); i >= 0 {
			resolved[i].Share = t.Share
		}
	}
	return resolved
}

// onlyChangesSettings reports whether a value is the history of a share that gets new settings, and loses no snapshot.
func onlyChangesSettings(value map[string]any) bool {
	places, _ := value["places"].([]any)
	return len(places) > 0 && !slices.ContainsFunc(places, func(place any) bool {
		fields, _ := place.(map[string]any)
		return fields["settings"] == nil || fields["deleted"] != nil || fields["unknown"] != nil
	})
}

// sharesNamedBy returns the shares that a command or its output mentions, if the command names any.
// Otherwise the command is about all shares.
func (d *drill) sharesNamedBy(r result) []string {
	var named []string
	isSelective := false
	top := &subvolume{names: []string{"_top"}}
	for _, s := range slices.Concat(d.subvolumes, []*subvolume{top}) {
		for _, name := range s.names {
			if strings.Contains(r.String(), name) {
				named = append(named, name)
			}
			isSelective = isSelective || strings.Contains(strings.Join(r.args, " "), name)
		}
	}
	if !isSelective {
		return nil
	}
	return named
}

// checkScope checks that a hint touches only the shares concerned. If there are none, its message is about a whole
// appliance or place. Even then, a recovery must spare the bystander.
func (d *drill) checkScope(h hint, touched []touchedShare, concerned []string) error {
	if h.is("sync") { // it does only what the schedule would do
		return nil
	}
	if slices.Contains(h.args, "--dry-run") { // it only asks
		return nil
	}
	for _, t := range touched {
		if h.isRecovery() && d.isHealthyBystander(t) {
			return fmt.Errorf("the hint %s touches %s:%s, which has no trouble", h, t.Pool, t.Share)
		}
		isSame := func(name string) bool { return d.shareOf(name) == d.shareOf(t.Share) }
		isNewCopy := d.shareOf(t.Share) == restoreDestination(h.args)
		if len(concerned) > 0 && !isNewCopy && !slices.ContainsFunc(concerned, isSame) {
			return fmt.Errorf("the hint %s is about %q, but touches %s", h, concerned, t.Share)
		}
	}
	return nil
}

// shareOf returns the latest name of the share to which a part or a replica belongs.
func (d *drill) shareOf(name string) string {
	name = originalNames.Replace(name[strings.Index(name, ":")+1:])
	name, _, _ = strings.Cut(name, "@nas-")
	name, _, _ = strings.Cut(name, "/")
	if strings.HasPrefix(name, "top-of-") { // as a failover names it
		return "_top"
	}
	for _, s := range d.subvolumes {
		if slices.Contains(s.names, name) {
			return s.name()
		}
	}
	return name
}
