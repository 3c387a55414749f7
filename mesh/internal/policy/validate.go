package policy

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"btrmesh/internal/fail"
	"btrmesh/internal/input"
	"btrmesh/internal/parse"
	"btrmesh/internal/setting"
	"btrmesh/mesh/control"
	"btrmesh/mesh/internal/tasks"
	"btrmesh/state"
)

// Limits and defaults of a policy.
const (
	maxCopies           = 16
	maxPatterns         = 100
	maxPatternBytes     = 512
	defaultReplaceAfter = 3 * parse.Day
)

// newPolicy returns the policy that a request to add one starts from.
func newPolicy(req control.SetPolicy) (state.Policy, error) {
	switch {
	case state.CheckTask(req.Name) != nil || strings.HasPrefix(req.Name, "."):
		return state.Policy{}, fail.BadName("a policy", req.Name, nil, "btrmesh policy add --help")
	case !req.All && len(req.Shares) == 0:
		return state.Policy{}, control.Usage("select the shares with --all or --share.")
	case req.Copies == 0 && len(req.To) == 0:
		return state.Policy{}, control.Usage("give the number of --copies, or the targets with --to.")
	case req.Set.EverySeconds == nil && req.Set.Schedule == nil:
		return state.Policy{}, control.Usage("give a schedule with --every, --at or --schedule.")
	}
	return state.Policy{Name: req.Name, ReplaceAfter: defaultReplaceAfter, Settings: setting.Defaults(false)}, nil
}

// edited returns p with the changes of a request, whose To is resolved to targets.
func edited(p state.Policy, req control.SetPolicy, targets []state.PolicyTarget) (state.Policy, error) {
	if err := checkRequest(req, targets); err != nil {
		return p, err
	}
	if req.All || len(req.Shares) > 0 {
		p.Shares = cleanPatterns(req.Shares)
	}
	if req.Exclude != nil {
		p.Exclude = cleanPatterns(req.Exclude)
	}
	if copies := cmp.Or(req.Copies, int64(len(targets))); copies > 0 {
		p.Copies, p.Targets = copies, targets
	}
	if req.ReplaceAfterSeconds != nil {
		p.ReplaceAfter = time.Duration(*req.ReplaceAfterSeconds) * time.Second
	}
	if req.Enabled != nil {
		p.Disabled = !*req.Enabled
	}
	p.Settings = req.Set.Apply(p.Settings)
	err := setting.Check(&p.Settings)
	return p, err
}

func checkRequest(req control.SetPolicy, targets []state.PolicyTarget) error {
	patterns, after := slices.Concat(req.Shares, req.Exclude), req.ReplaceAfterSeconds
	switch {
	case req.All && len(req.Shares) > 0:
		return control.Usage("--all and --share cannot be used together.")
	case req.Copies != 0 && len(targets) > 0:
		return control.Usage("--copies and --to cannot be used together.")
	case req.Copies < 0 || req.Copies > maxCopies || len(targets) > maxCopies:
		return control.Usage("a policy keeps 1 to %d copies.", maxCopies)
	case len(patterns) > maxPatterns:
		return control.Usage("a policy has at most %d patterns.", maxPatterns)
	case after != nil && *after != 0 && (*after < control.LeastEverySeconds || *after > setting.MaxEverySeconds):
		return control.Usage("--replace-after must be between 1m and 366d, or off.")
	}
	for _, pattern := range patterns {
		if _, err := path.Match(pattern, ""); err != nil || pattern == "" || path.IsAbs(pattern) || len(pattern) > maxPatternBytes {
			return input.Invalid("the pattern", pattern, "give a name from btrmesh share list, or a pattern such as 'home/*'")
		}
	}
	for i, t := range targets {
		if slices.ContainsFunc(targets[:i], func(other state.PolicyTarget) bool { return other.Appliance == t.Appliance }) {
			return control.Usage("the targets of a policy must be different appliances.")
		}
	}
	return nil
}

func cleanPatterns(patterns []string) (clean []string) {
	for _, pattern := range patterns {
		clean = append(clean, path.Clean(pattern))
	}
	return clean
}

// Check validates a policy that came from another appliance.
func Check(p state.Policy) error {
	replaceAfter := new(int64(p.ReplaceAfter / time.Second))
	req := control.SetPolicy{Shares: p.Shares, Exclude: p.Exclude, Copies: p.Copies, ReplaceAfterSeconds: replaceAfter}
	if len(p.Targets) > 0 && int64(len(p.Targets)) != p.Copies {
		return control.Usage("policy %.63q is inconsistent.", p.Name)
	}
	return cmp.Or(tasks.CheckName(p.Name), checkRequest(req, nil), setting.Check(&p.Settings))
}
