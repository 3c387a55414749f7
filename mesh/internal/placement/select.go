package placement

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"btrmesh/btrfs"
	"btrmesh/state"
	"btrmesh/state/task"
)

// matches reports whether a pattern matches the name of s, or that of a share or directory around it. A
// pattern may begin with POOL: and has the syntax of path.Match.
func matches(patterns []string, s Share) bool {
	for name := s.Name; name != "." && name != "/"; name = path.Dir(name) {
		for _, pattern := range patterns {
			plain, _ := path.Match(pattern, name) // patterns are validated before they are stored
			inPool, _ := path.Match(pattern, s.PoolName+":"+name)
			if plain || inPool {
				return true
			}
		}
	}
	return false
}

// Literal returns the pattern that matches exactly one name.
func Literal(name string) string { return globEscaper.Replace(name) }

var globEscaper = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`)

// Selects reports whether the patterns of p include s.
func Selects(p state.Policy, s Share) bool {
	return (len(p.Shares) == 0 || matches(p.Shares, s)) && !matches(p.Exclude, s)
}

// containerLayer matches the subvolumes of the btrfs drivers of Docker, Podman, containerd, LXD and Incus.
var containerLayer = regexp.MustCompile(
	`(^|/)(btrfs/subvolumes|io\.containerd\.snapshotter\.v1\.btrfs|storage-pools/[^/]+/(images|[a-z-]+-snapshots))/`)

// skipReason returns why a policy leaves out a share that it would select, or "".
func skipReason(p state.Policy, s Share, tasks []Task) string {
	moved := func(t Task) bool { return t.Phase != task.Active && t.Phase != task.Disabled }
	named := slices.Contains(p.Shares, Literal(s.Name)) || slices.Contains(p.Shares, Literal(s.PoolName+":"+s.Name))
	switch {
	case matches(p.Exclude, s):
		return "excluded"
	case slices.ContainsFunc(tasks, moved):
		return "it has moved to another appliance"
	case !utf8.ValidString(s.Name):
		return "its name is not UTF-8"
	case named || len(tasks) > 0:
		return ""
	case s.Swap || path.Base(s.Name) == "@swap":
		return "it holds swap space"
	case containerLayer.MatchString(s.Name):
		return "it is a container layer"
	}
	return ""
}

// selectShares returns a goal, without tasks, for each share of p. A share that has a task of p stays
// selected when it is renamed.
func (r *reconciler) selectShares(p state.Policy) []Goal {
	var goals []Goal
	outermost := map[btrfs.UUID]int{} // index in goals, by selected share
	for _, s := range r.Shares {
		root, nested := outermost[s.Parent]
		owned := slices.ContainsFunc(r.tasks[s.UUID], func(t Task) bool { return t.Policy == p.Name })
		if len(p.Shares) > 0 && !nested && !owned && !matches(p.Shares, s) {
			continue
		}
		if reason := skipReason(p, s, r.tasks[s.UUID]); reason != "" {
			r.Skipped = append(r.Skipped, Skipped{Share: s, Policy: p.Name, Reason: reason})
			continue
		}
		goal := Goal{Share: s, Policy: p.Name, Wanted: int(p.Copies)}
		if nested {
			goal.Set = goals[root].Share.UUID
			goals[root].Set = goal.Set
			r.nestedSize[goal.Set] += s.Size
		} else {
			root = len(goals)
			delete(r.nestedSize, s.UUID)
		}
		outermost[s.UUID] = root
		goals = append(goals, goal)
	}
	return goals
}

// noteUnmatched records the patterns of p that match no share. They may be typing errors.
func (r *reconciler) noteUnmatched(p state.Policy) {
	for _, pattern := range slices.Concat(p.Shares, p.Exclude) {
		if !slices.ContainsFunc(r.Shares, func(s Share) bool { return matches([]string{pattern}, s) }) {
			r.Unmatched = append(r.Unmatched, Pattern{Policy: p.Name, Text: pattern})
		}
	}
}
