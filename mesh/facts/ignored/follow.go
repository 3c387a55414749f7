package ignored

import (
	"context"
	"maps"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/internal/ignore"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/shares"
	"btrmesh/state"
	"btrmesh/state/task"
)

// Paths knows where the shares of this machine are now.
type Paths struct{ machine *machine }

// ReadPaths lists the shares. It returns nil, and reads no pool, if no policy or task has a bound pattern.
func ReadPaths(ctx context.Context, store *state.Store, all *pools.Set) (*Paths, error) {
	inUse, err := state.Read(store, settingsInUse)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(inUse, func(s task.Settings) bool { return s.IgnoreBindings != "" }) {
		return nil, nil
	}
	m, err := survey(ctx, store, all)
	if err != nil {
		return nil, err
	}
	return &Paths{m}, nil
}

// Update returns s with the paths that its bound shares have now. It leaves s alone if those do not fit into a list.
func (p *Paths) Update(s task.Settings) task.Settings {
	old := task.ParseBindings(s.IgnoreBindings)
	next := task.Bindings{Shares: map[string]btrfs.UUID{}, Stems: old.Stems}
	movedTo := map[string]string{}
	for _, dir := range slices.Sorted(maps.Keys(old.Shares)) {
		present, id := p.machine.presentPath(dir, old.Shares[dir])
		if present != dir {
			movedTo[dir] = present
		}
		if _, isTaken := next.Shares[present]; present != dir || !isTaken { // a share that is gone leaves its path to a renamed one
			next.Shares[present] = id
		}
	}
	if maps.Equal(next.Shares, old.Shares) {
		return s
	}
	list := s.Filter().Patterns.List()
	for i, pattern := range list {
		rule := ignore.RuleOf(pattern)
		dir := old.PathOf(rule)
		if present, hasMoved := movedTo[dir]; hasMoved {
			inside, _ := rule.Cut(dir)
			list[i] = inside.From(present).String()
		}
	}
	bindings := next.Encode()
	patterns, invalid := ignore.Parse(strings.Join(list, "\n"))
	if invalid == nil && len(patterns)+len(bindings) <= MaxBoundBytes {
		s.Ignore = string(patterns)
		s.IgnoreBindings = bindings
	}
	return s
}

// presentPath returns the path and ID of the share that was bound at dir. They are unchanged if it cannot be found.
func (m *machine) presentPath(dir string, id btrfs.UUID) (string, btrfs.UUID) {
	wanted := shares.SubvolumesWithID(m.records, id)
	present := dir
	for _, s := range m.subvolumes {
		if !slices.Contains(wanted, s.UUID) {
			continue
		}
		if slices.Contains(shares.PathsOf(s.Share), dir) {
			return dir, s.id
		}
		present = s.Path
		id = s.id
	}
	return present, id
}
