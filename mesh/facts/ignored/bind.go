package ignored

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/ignore"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/lifecycle"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// MaxBoundBytes limits a list together with its bindings, so that a task fits into a value of the database.
const MaxBoundBytes = 29 << 10

// Bound is a list of patterns that is ready to be stored.
type Bound struct {
	Patterns ignore.Patterns
	Bindings string // see task.Bindings
	Findings []Finding
}

// Finding is a fact about the path of a pattern that its author may not expect.
type Finding struct {
	Kind    FindingKind
	Pattern string
	Others  []string // patterns, or shares as POOL:NAME; see the kinds
}

// FindingKind says what a Finding means.
type FindingKind int

// The kinds of finding.
const (
	Replaced       FindingKind = iota // Others are stored instead, because they name the same files without links
	Extended                          // it also names a path in a share, so Others are stored after it
	Widened                           // Others are stored instead of an exception with wildcards, and apply to every share
	WholeShare                        // it names the share in Others, and so nothing inside it
	LeadsElsewhere                    // it passes a link or mount in a share, behind which Others would match
	Namesakes                         // the exception does not apply to Others, which have the name of its share
)

// Bind relates the paths in a valid list to the shares of this machine. A list that is in use keeps its meaning, so that
// repeating a command changes nothing.
func Bind(ctx context.Context, store *state.Store, all *pools.Set, patterns ignore.Patterns) (Bound, error) {
	if !strings.Contains(string(patterns), "/") {
		return Bound{Patterns: patterns}, nil
	}
	inUse, err := state.Read(store, settingsInUse)
	if err != nil {
		return Bound{}, err
	}
	if i := slices.IndexFunc(inUse, func(s task.Settings) bool { return s.Ignore == string(patterns) }); i >= 0 {
		return Bound{Patterns: patterns, Bindings: inUse[i].IgnoreBindings}, nil
	}
	m, err := survey(ctx, store, all)
	if err != nil {
		return Bound{}, err
	}
	return m.bind(patterns), nil
}

// settingsInUse returns the settings of the policies, and then those of the tasks.
func settingsInUse(tx *state.Tx) (list []task.Settings, _ error) {
	policies, err := tx.Policies()
	if err != nil {
		return nil, fmt.Errorf("read policies: %w", err)
	}
	tasks, err := tx.Tasks()
	if err != nil {
		return nil, fmt.Errorf("read tasks: %w", err)
	}
	for _, p := range policies {
		list = append(list, p.Settings)
	}
	for _, t := range tasks {
		if lifecycle.PhaseOf(t) != task.Archived {
			list = append(list, t.Settings)
		}
	}
	return list, nil
}

func (m *machine) bind(patterns ignore.Patterns) Bound {
	given := patterns.List()
	bindings := task.Bindings{Shares: map[string]btrfs.UUID{}}
	var list []string
	var findings []Finding
	for _, pattern := range given {
		rules, found := m.resolve(ignore.RuleOf(pattern), given)
		findings = append(findings, found...)
		for _, r := range rules {
			list = append(list, r.String())
			switch holder, dir := m.holderOf(r); {
			case !path.IsAbs(r.Glob) || m.isAlsoInShare(r):
			case dir != "":
				bindings.Shares[dir] = holder.id
				findings = append(findings, m.namesakes(r, holder)...)
			case len(m.selected(r)) > 0:
				bindings.Stems = append(bindings.Stems, r.Stem())
			}
		}
	}
	return Bound{Patterns: ignore.Patterns(strings.Join(list, "\n")), Bindings: bindings.Encode(), Findings: findings}
}

// resolve returns the rules to store for one of the given patterns. Every release reads their paths in a way that leaves
// out no other files.
func (m *machine) resolve(r ignore.Rule, given []string) ([]ignore.Rule, []Finding) {
	if !path.IsAbs(r.Glob) {
		return m.resolveRelative(r, given)
	}
	if m.isAlsoInShare(r) {
		return []ignore.Rule{r}, nil
	}
	direct := m.directRules(r)
	if len(direct) == 0 {
		return []ignore.Rule{r}, m.wholeShare(r)
	}
	var rules []ignore.Rule
	kind := Replaced
	for _, one := range direct {
		if _, dir := m.holderOf(one); one.IsException && dir == "" { // no rename may lose its files
			rules = append(rules, m.selected(one)...)
			kind = Widened
			continue
		}
		rules = append(rules, one)
	}
	if slices.Equal(rules, []ignore.Rule{r}) {
		return rules, m.leadsElsewhere(r)
	}
	return rules, []Finding{findingOf(kind, r, rules)}
}

// isAlsoInShare reports whether the beginning of a full path exists at the top of a share. The pattern then stays without a
// binding, so that it keeps the meaning that /cache has.
func (m *machine) isAlsoInShare(r ignore.Rule) bool {
	depth := 2 // a pool and a share
	if _, dir := m.holderOf(r); dir != "" {
		depth = min(depth, strings.Count(dir, "/"))
	}
	names, _ := r.Split()
	return len(names) > 0 && m.anyShareHas(names[:min(len(names), depth)])
}

// directRules returns the rules that name the files of a full path without links. It returns none if those are in no share.
func (m *machine) directRules(r ignore.Rule) []ignore.Rule {
	holder, dir := m.holderOf(r)
	followed := m.followed(r, outsideShares)
	leavesSystem := holder.System && followed.Stem() != r.Stem() && m.leadsIntoShare(followed) // such as a link at /var/lib/docker
	switch {
	case dir != "" && !leavesSystem, dir == "" && m.leadsIntoShare(r):
		return []ignore.Rule{r}
	case m.leadsIntoShare(followed):
		return []ignore.Rule{followed}
	default:
		return m.expanded(r)
	}
}

// resolveRelative adds the full path for SHARE/PATH, which restic also matches. It leaves SHARE/* alone, which would empty the copy.
func (m *machine) resolveRelative(r ignore.Rule, given []string) ([]ignore.Rule, []Finding) {
	anchored := r.With(path.Clean("/" + r.Glob))
	var added []ignore.Rule
	for _, s := range m.subvolumes {
		if inside, isInside := anchored.Cut("/" + s.address()); isInside {
			full := []ignore.Rule{inside.From(s.Path)}
			return full, []Finding{findingOf(Replaced, r, full)}
		}
		for _, name := range relativeNames(s) {
			inside, isInside := anchored.Cut(name)
			full := inside.From(s.Path)
			isListed := slices.Contains(given, full.String()) || slices.Contains(added, full)
			if isInside && strings.Trim(inside.Glob, "/*") != "" && !isListed {
				added = append(added, full)
			}
		}
	}
	if len(added) == 0 {
		return []ignore.Rule{r}, nil
	}
	return append([]ignore.Rule{r}, added...), []Finding{findingOf(Extended, r, added)}
}

// relativeNames returns the name of a share and the ends of its path, each after a slash. A part is matched like a folder.
func relativeNames(s subvolume) []string {
	if s.isPart {
		return nil
	}
	names := []string{"/" + s.Name}
	for i := range len(s.Path) {
		if s.Path[i] == '/' {
			names = append(names, s.Path[i:])
		}
	}
	return names
}

func (m *machine) wholeShare(r ignore.Rule) []Finding {
	if _, globs := r.Split(); len(globs) > 0 || r.IsException {
		return nil
	}
	stem := m.followed(r, outsideShares).Stem()
	for _, s := range m.subvolumes {
		if slices.Contains(shares.PathsOf(s.Share), stem) {
			return []Finding{{Kind: WholeShare, Pattern: r.String(), Others: []string{s.address()}}}
		}
	}
	return nil
}

func (m *machine) leadsElsewhere(r ignore.Rule) []Finding {
	dir, last := path.Split(path.Clean(r.Glob)) // a pattern may be meant for a link or a mount point itself
	behind := m.followed(r.With(dir), everywhere)
	if behind == m.followed(r.With(dir), outsideShares) {
		return nil
	}
	behind = behind.With(path.Join(behind.Glob, last))
	if !m.leadsIntoShare(behind) {
		return nil
	}
	return []Finding{findingOf(LeadsElsewhere, r, []ignore.Rule{behind})}
}

// namesakes finds the other shares with the name of holder, to which its exception does not apply.
func (m *machine) namesakes(r ignore.Rule, holder subvolume) []Finding {
	var others []string
	for _, s := range m.subvolumes {
		if r.IsException && !s.isPart && s.UUID != holder.UUID && path.Base(s.Name) == path.Base(holder.Name) {
			others = append(others, s.address())
		}
	}
	if len(others) == 0 {
		return nil
	}
	return []Finding{{Kind: Namesakes, Pattern: r.String(), Others: others}}
}

func findingOf(kind FindingKind, r ignore.Rule, others []ignore.Rule) Finding {
	f := Finding{Kind: kind, Pattern: r.String()}
	for _, other := range others {
		f.Others = append(f.Others, other.String())
	}
	return f
}
