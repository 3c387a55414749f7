package policy

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/parse"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/commands/tasks"
	"btrmesh/mesh/core/input"
	"btrmesh/mesh/core/setting"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Limits and defaults of a policy.
const (
	maxCopies           = 16
	MaxPatterns         = 100  // of one policy
	maxPatternBytes     = 4096 // a rename may put any path into a list
	defaultReplaceAfter = 3 * parse.Day
)

// Request adds or edits a policy. In an edit, zero fields keep their values.
type Request struct {
	Name                string
	All                 bool
	Shares              []string // patterns
	Exclude             []string // an empty list that is not nil removes the exclusions
	Targets             []state.PolicyTarget
	Copies              int64
	ReplaceAfterSeconds *int64
	Enabled             *bool
	Set                 task.Patch
	Add, Remove         Entries     // for Edit: they change the lists that result from the fields above
	Exceptions          []Exception // they also apply to the tasks that the request adds

	IsAccounted bool // the caller takes the account of Change.Edits itself, together with other edits

	Unconfirmed []certs.ID // Targets that only a recovery has named, so that naming them implies no trust

	JoinRotation bool     // for Protect: add Targets to the first policy that RotatesLocalDisks accepts, if any
	ToDisks      bool     // for Protect: Targets were given as mount points, so they are disks that may be unplugged
	PlannedPools []string // for a dry run of Protect: the pools of the vaults that would be created first

	Initial *task.Settings // for Protect: the settings of a new policy that Set omits; nil for the defaults

	excludesDeleted bool // its exclusions need not exist
}

// newPolicy returns the policy that a request adds.
func newPolicy(req Request) (state.Policy, error) {
	switch {
	case state.CheckTask(req.Name) != nil || strings.HasPrefix(req.Name, "."):
		return state.Policy{}, fail.BadName("a policy", req.Name, nil, hint.PolicyAdd.Help())
	case !req.All && len(req.Shares) == 0:
		return state.Policy{}, problem.Usage("select the shares%s.", phrase.ForTerminal(" with --all or --share"))
	case req.Copies == 0 && len(req.Targets) == 0:
		return state.Policy{}, problem.Usage("give the number of %s.",
			phrase.Option("--copies, or the targets with --to", "copies, or the places"))
	case req.Set.EverySeconds == nil && req.Set.Schedule == nil:
		return state.Policy{}, problem.Usage("give a schedule%s.", phrase.ForTerminal(" with --every, --at or --schedule"))
	}
	return edited(state.Policy{Name: req.Name, ReplaceAfter: defaultReplaceAfter, Settings: setting.Defaults(false)}, req)
}

// edited returns p with the changes of a request.
func edited(p state.Policy, req Request) (state.Policy, error) {
	if err := checkRequest(req); err != nil {
		return state.Policy{}, err
	}
	before := len(p.Shares) + len(p.Exclude) // renames may have added entries beyond the limit
	if req.All || len(req.Shares) > 0 {
		p.Shares = cleanPatterns(req.Shares)
	}
	if req.Exclude != nil {
		p.Exclude = cleanPatterns(req.Exclude)
	}
	if len(p.Shares)+len(p.Exclude) > max(MaxPatterns, before) {
		return state.Policy{}, problem.Usage("a policy has at most %d patterns.", MaxPatterns)
	}
	if copies := cmp.Or(req.Copies, int64(len(req.Targets))); copies > 0 {
		p.Copies = copies
		p.Targets = req.Targets
	}
	if req.ReplaceAfterSeconds != nil {
		p.ReplaceAfter = time.Duration(*req.ReplaceAfterSeconds) * time.Second
	}
	if req.Enabled != nil {
		p.Disabled = !*req.Enabled
	}
	if req.Copies > 0 { // it applied to the targets that the policy no longer names
		p.Settings.AwaySeconds = 0
	}
	p.Settings = req.Set.Apply(p.Settings)
	if err := setting.Check(&p.Settings); err != nil {
		return state.Policy{}, err
	}
	if err := checkTargets(p); err != nil {
		return state.Policy{}, err
	}
	return p, nil
}

func checkRequest(req Request) error {
	patterns := slices.Concat(req.Shares, req.Exclude)
	after := req.ReplaceAfterSeconds
	switch {
	case req.All && len(req.Shares) > 0:
		return problem.BadFlags("--all and --share cannot be used together.")
	case req.Copies != 0 && len(req.Targets) > 0:
		return problem.BadFlags("--copies and --to cannot be used together.")
	case req.Copies < 0 || req.Copies > maxCopies || len(req.Targets) > maxCopies:
		return problem.Usage("a policy keeps 1 to %d copies.", maxCopies)
	case after != nil && *after != 0 && (*after < task.MinEverySeconds || *after > setting.MaxEverySeconds):
		return problem.Usage("%s must be between 1m and 366d, or off.", phrase.Option("--replace-after", "the time until a place is replaced"))
	}
	for _, pattern := range patterns {
		if _, err := path.Match(pattern, ""); err != nil || pattern == "" || path.IsAbs(pattern) || len(pattern) > maxPatternBytes {
			return input.Invalid("the pattern", pattern, "give the name of a share, or a pattern such as 'home/*'")
		}
	}
	return nil
}

// checkTargets requires different appliances, or else different disks that may be away.
func checkTargets(p state.Policy) error {
	example := hint.Protect.With("--to", "APPLIANCE:usb1").With("--to", "APPLIANCE:usb2").With("--away", "14d").Intro("for example")
	rotates := p.Settings.MayBeAway()
	if rotates && !namesPools(p) {
		return problem.Usage("%s needs each disk to be named%s.",
			phrase.Option("--away", "a disk that may be away"), phrase.ForTerminal(" with --to APPLIANCE:POOL")).Hint(example)
	}
	if len(p.Targets) == 0 {
		return setting.CheckPlace(p.Settings, "")
	}
	for i, t := range p.Targets {
		if err := setting.CheckPlace(p.Settings, t.Pool); err != nil {
			return err
		}
		for _, other := range p.Targets[:i] {
			switch {
			case other.Holder() != t.Holder():
			case !rotates:
				return problem.Usage("the targets of a policy must be different appliances or vaults, unless they are disks that you rotate.").Hint(example)
			case strings.EqualFold(other.Pool, t.Pool):
				return problem.Usage("the pool %.63q is named twice.", t.Pool)
			}
		}
	}
	return nil
}

// namesPools reports whether p names its targets, each with its pool.
func namesPools(p state.Policy) bool {
	return len(p.Targets) > 0 && !slices.ContainsFunc(p.Targets, func(t state.PolicyTarget) bool { return t.Pool == "" })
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
	req := Request{Shares: p.Shares, Exclude: p.Exclude, Copies: p.Copies, ReplaceAfterSeconds: replaceAfter}
	if len(p.Targets) > 0 && int64(len(p.Targets)) != p.Copies {
		return problem.Usage("policy %.63q is inconsistent.", p.Name)
	}
	return cmp.Or(tasks.CheckName(p.Name), checkRequest(req), setting.Check(&p.Settings))
}
