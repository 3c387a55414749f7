package shares

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/internal/ignore"
	"btrmesh/mesh/core/pools"
	"btrmesh/state"
	"btrmesh/state/task"
)

// FilterOf returns the filter for a new copy of a subvolume. Patterns start at the top of its share, whether or not
// a task copies that, so no change of a policy's selection can move them.
func FilterOf(ctx context.Context, store *state.Store, pool *pools.Pool, s task.Settings, subvolume btrfs.Share) (ignore.Filter, error) {
	reading, err := ReadPatterns(ctx, store, pool, s, subvolume)
	return reading.Filter, err
}

// Reading is what the patterns of a task mean for one subvolume.
type Reading struct {
	Filter  ignore.Filter
	Top     btrfs.Share // at which the patterns of Filter start
	Origins []int       // for each pattern of Filter, the index of the task's pattern that it stands for
}

// ReadPatterns is like FilterOf, with the details.
func ReadPatterns(ctx context.Context, store *state.Store, pool *pools.Pool, s task.Settings, subvolume btrfs.Share) (Reading, error) {
	if !s.IgnoresFiles() {
		return Reading{}, nil
	}
	top, err := outermost(ctx, pool, subvolume)
	if err != nil {
		return Reading{}, fmt.Errorf("find the share around %s: %w", subvolume.Name, err)
	}
	r := patternReader{pool: pool, top: top, bindings: task.ParseBindings(s.IgnoreBindings)}
	if r.located, err = locate(ctx, store, pool, r.bindings); err != nil {
		return Reading{}, err
	}
	reading := Reading{Top: top}
	var list []string
	for i, pattern := range s.Filter().Patterns.List() {
		for _, rule := range r.read(ctx, ignore.RuleOf(pattern)) {
			list = append(list, rule.String())
			reading.Origins = append(reading.Origins, i)
		}
	}
	reading.Filter = ignore.Filter{Patterns: ignore.Patterns(strings.Join(list, "\n")), Caches: s.IgnoreCaches}
	if part, isPart := strings.CutPrefix(subvolume.Name, top.Name+"/"); isPart && !reading.Filter.IsZero() {
		reading.Filter.Part = part
	}
	return reading, nil
}

// locate returns the subvolumes that the bound shares have in a pool now, by the path of their binding.
func locate(ctx context.Context, store *state.Store, pool *pools.Pool, b task.Bindings) (map[string][]btrfs.Share, error) {
	located := map[string][]btrfs.Share{}
	if len(b.Shares) == 0 {
		return located, nil
	}
	records, err := state.Read(store, (*state.Tx).Shares)
	if err != nil {
		return nil, fmt.Errorf("read share records: %w", err)
	}
	for dir, id := range b.Shares {
		for _, uuid := range SubvolumesWithID(records, id) {
			subvolume, err := pool.ShareByUUID(ctx, uuid)
			if errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if err != nil {
				return nil, fmt.Errorf("find the share of the patterns for %s: %w", dir, err)
			}
			located[dir] = append(located[dir], subvolume)
		}
	}
	return located, nil
}

// patternReader turns the patterns of a task into those for the top of one share.
type patternReader struct {
	pool     *pools.Pool
	top      btrfs.Share
	bindings task.Bindings
	located  map[string][]btrfs.Share // see locate
}

// read returns no rule for a pattern that is about other shares.
func (r patternReader) read(ctx context.Context, rule ignore.Rule) []ignore.Rule {
	dir := r.bindings.PathOf(rule)
	switch {
	case len(r.located[dir]) > 0:
		return r.readBound(rule, dir)
	case dir != "":
		return r.readStray(ctx, rule, dir)
	case r.bindings.SelectsShares(rule):
		return Below(rule, r.top)
	default:
		return r.guess(ctx, rule)
	}
}

// readBound reads a rule for the subvolume that was at dir, wherever that is now.
func (r patternReader) readBound(rule ignore.Rule, dir string) (rules []ignore.Rule) {
	inside, _ := rule.Cut(dir)
	for _, bound := range r.located[dir] {
		part, isPart := strings.CutPrefix(bound.Name, r.top.Name+"/")
		switch {
		case bound.UUID == r.top.UUID:
			rules = append(rules, inside)
		case isPart && bound.Elsewhere == r.top.Elsewhere:
			rules = append(rules, inside.From("/"+part))
		}
	}
	return rules
}

// readStray reads a rule whose share is in another pool or no longer exists. A successor at dir takes it over.
func (r patternReader) readStray(ctx context.Context, rule ignore.Rule, dir string) []ignore.Rule {
	isOwnPath := slices.ContainsFunc(PathsOf(r.top), func(own string) bool {
		_, isInside := rule.Cut(own)
		return isInside
	})
	mayHaveMovedHere := rule.IsException && !exists(r.pool, dir)
	if !isOwnPath && !mayHaveMovedHere {
		return nil
	}
	return slices.DeleteFunc(r.guess(ctx, rule), func(guessed ignore.Rule) bool { return guessed == rule })
}

// guess reads a rule without a binding by its paths alone. An exception errs towards copying, because its share may have moved.
func (r patternReader) guess(ctx context.Context, rule ignore.Rule) (rules []ignore.Rule) {
	if !path.IsAbs(rule.Glob) {
		return []ignore.Rule{rule}
	}
	filter := ignore.Filter{Patterns: ignore.Patterns(rule.String())}.Within(PathsOf(r.top)...)
	for _, at := range PathsOf(r.top) {
		dir := path.Dir(at)
		filter = filter.WidenExceptions(dir, func(name string) bool { return isMissingSibling(ctx, r.pool, r.top, dir, name) })
	}
	filter = filter.RelocateExceptions(ignore.Whereabouts{
		Name:      path.Base(r.top.Name),
		HasFolder: func(dir string) bool { return exists(r.pool, path.Join(r.top.Path, dir)) },
		Exists:    func(dir string) bool { return exists(r.pool, dir) },
	})
	for _, pattern := range filter.Patterns.List() {
		rules = append(rules, ignore.RuleOf(pattern))
	}
	return rules
}

// Below calls [ignore.Rule.Below] with the first path of a share that the rule leads into.
func Below(rule ignore.Rule, share btrfs.Share) []ignore.Rule {
	for _, dir := range PathsOf(share) {
		if inside := rule.Below(dir); len(inside) > 0 {
			return inside
		}
	}
	return nil
}

// isMissingSibling reports whether a pattern that starts with dir/name can only mean a share beside top that no longer exists.
func isMissingSibling(ctx context.Context, pool *pools.Pool, top btrfs.Share, dir, name string) bool {
	_, err := pool.Share(ctx, path.Join(path.Dir(top.Name), name))
	if err == nil || name == pool.Name { // Rockstor mounts the pool beside its shares
		return false
	}
	return !exists(pool, path.Join(top.Path, dir)) // a share in the pool /data may have a folder "data"
}

func exists(pool *pools.Pool, name string) bool {
	_, err := pools.Read(pool, func() (fs.FileInfo, error) { return os.Lstat(name) })
	return err == nil
}

// outermost returns the top of the share that a subvolume belongs to. Pool.Shares would omit one that a handover has frozen.
func outermost(ctx context.Context, pool *pools.Pool, subvolume btrfs.Share) (btrfs.Share, error) {
	for _, name := range nesting.Parents(subvolume.Name) {
		outer, err := pool.Share(ctx, name)
		switch {
		case IsGone(err): // a plain directory
		case err != nil:
			return btrfs.Share{}, err
		case outer.Elsewhere == subvolume.Elsewhere && outer.Path != "":
			return outer, nil
		}
	}
	return subvolume, nil
}
