package placement

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/seq"
	"btrmesh/state"
)

// maxRemembered limits the shares that a policy remembers for the globs among its exclusions, so that it fits into a value
// of the database.
const maxRemembered = 1000

// Follow returns p with the names that its shares and pools have now, and binds its entries to the shares that they name.
// Afterwards the exclusions can be matched by name alone. It changes nothing when it is repeated.
func Follow(p state.Policy, w World, tasks []Task) state.Policy {
	f := follower{World: w, copied: map[btrfs.UUID]bool{}, names: map[btrfs.UUID]string{}}
	for _, s := range f.Shares {
		f.names[s.UUID] = s.Name
		f.names[s.key()] = s.Name
	}
	for _, t := range tasks {
		f.copied[t.Share] = f.copied[t.Share] || t.Policy == p.Name
	}
	p = f.followPools(p)
	p = f.followSelection(p)
	p = f.coverCopied(p)
	return f.followExclusions(p)
}

type follower struct {
	World
	copied map[btrfs.UUID]bool   // the subvolumes that have a task of the policy
	names  map[btrfs.UUID]string // of the shares, by UUID and by ID
}

// followPools updates the pools in the scope of p. Only a disk that the owner has taken into use replaces another.
func (f follower) followPools(p state.Policy) state.Policy {
	if p.Scope.Version == 0 {
		return Cover(p, f.AllPools()...)
	}
	renamed := map[string]string{}
	var followed []state.ProtectedPool
	for _, pool := range p.Scope.Pools {
		i := slices.IndexFunc(f.Pools, func(now LocalPool) bool { return now.Disk == pool.Disk && !now.Disk.IsZero() })
		if i < 0 {
			i = slices.IndexFunc(f.Pools, func(now LocalPool) bool { return now.Name == pool.Name && now.IsRead && now.IsOwn })
		}
		if i >= 0 {
			renamed[poolPrefix(pool.Name)] = poolPrefix(f.Pools[i].Name)
			pool = f.Pools[i].ProtectedPool
		}
		followed = append(followed, pool)
	}
	p.Scope.Pools = nil
	return withPrefixes(Cover(p, followed...), renamed)
}

// withPrefixes returns p with other pools in front of its entries.
func withPrefixes(p state.Policy, renamed map[string]string) state.Policy {
	rename := func(entry string) string {
		for old, present := range renamed {
			if rest, found := strings.CutPrefix(entry, old); found && old != present {
				return present + rest
			}
		}
		return entry
	}
	for _, list := range []*[]string{&p.Shares, &p.Exclude} {
		*list = slices.Clone(*list)
		for i, entry := range *list {
			(*list)[i] = rename(entry)
		}
	}
	for _, list := range []*[]state.Binding{&p.Scope.Selected, &p.Scope.Excluded} {
		*list = slices.Clone(*list)
		for i, b := range *list {
			(*list)[i].Entry = rename(b.Entry)
			(*list)[i].Former = rename(b.Former)
		}
	}
	return p
}

// coverCopied adds the pools in which p copies a share that it does not name, as after a recovery to another pool.
func (f follower) coverCopied(p state.Policy) state.Policy {
	for _, s := range f.Shares {
		if !f.copied[s.UUID] || Covers(p, s) {
			continue
		}
		isNamed := slices.ContainsFunc(p.Shares, func(entry string) bool {
			return matches([]string{entry}, s) && (s.IsInPoolOf(entry) || len(boundTo(p.Scope.Selected, entry)) > 0)
		})
		if !isNamed && Selects(p, s) {
			p = Cover(p, state.ProtectedPool{Name: s.PoolName, Disk: s.Pool})
		}
	}
	return p
}

// followSelection moves each exact name along with its share. A name keeps its binding while that share is missing.
func (f follower) followSelection(p state.Policy) state.Policy {
	var next entryList
	for _, entry := range p.Shares {
		wasBound := false
		for _, b := range seq.Filter(p.Scope.Selected, func(b state.Binding) bool { return b.Entry == entry }) {
			wasBound = true
			for _, id := range b.Shares {
				if s, found := f.shareWith(id); found && utf8.ValidString(s.Name) {
					next.add(f.entryFor(s, entry), s.Pool, s.key())
				} else {
					next.add(entry, b.Disk, id)
				}
			}
		}
		if !wasBound {
			next.keep(entry)
		}
		for _, s := range f.Shares {
			isFirst := !wasBound && (Covers(p, s) || s.IsInPoolOf(entry))
			if (isFirst || f.copied[s.UUID]) && s.IsCalled(entry) {
				next.add(entry, s.Pool, s.key())
			}
		}
	}
	p.Shares = next.entries
	p.Scope.Selected = next.bindings
	return p
}

// shareWith returns the share that has an ID now. A subvolume that a swap has moved aside has got a new one.
func (f follower) shareWith(id btrfs.UUID) (Share, bool) {
	i := slices.IndexFunc(f.Shares, func(s Share) bool { return s.ID == id })
	if i < 0 {
		i = slices.IndexFunc(f.Shares, func(s Share) bool { return s.UUID == id && s.ByProduct != MovedAside })
	}
	if i < 0 {
		return Share{}, false
	}
	return f.Shares[i], true
}

// entryFor returns the exact name of s, in the style of an earlier entry if that is unambiguous.
func (f follower) entryFor(s Share, earlier string) string {
	if s.IsCalled(earlier) {
		return earlier
	}
	_, wasExact := NameIn(earlier)
	hasNamesake := slices.ContainsFunc(f.Shares, func(other Share) bool {
		return other.Pool != s.Pool && matches([]string{Literal(s.Name)}, other)
	})
	if wasExact && !s.IsInPoolOf(earlier) && !hasNamesake {
		return Literal(s.Name)
	}
	return poolPrefix(s.PoolName) + Literal(s.Name)
}

// followExclusions gives each share that was excluded an entry that matches it. A name ends only if its shares have all
// left it.
func (f follower) followExclusions(p state.Policy) state.Policy {
	var next entryList
	var escaped []escape
	for _, entry := range p.Exclude {
		earlier := seq.Filter(p.Scope.Excluded, func(b state.Binding) bool { return b.Entry == entry })
		left := f.escapesFrom(earlier)
		isKept := f.remember(&next, entry, earlier)
		if _, isExact := NameIn(entry); isKept || !isExact || len(left) == 0 {
			next.keep(entry)
		}
		for _, e := range left {
			if e.isSuccessor || !slices.Contains(next.entries, entry) {
				next.keep(f.entryFor(e.Share, entry)) // in the position of the old name
				break
			}
		}
		escaped = append(escaped, left...)
	}
	for _, e := range escaped {
		entry := f.entryFor(e.Share, e.from.Entry)
		if !matches(next.entries, e.Share) || slices.Contains(next.entries, entry) {
			next.keep(entry)
			f.remember(&next, entry, nil)
		}
		if _, wasExact := NameIn(e.from.Entry); wasExact && !e.isSuccessor && !slices.Contains(next.entries, e.from.Entry) {
			next.setFormer(entry, e.Pool, cmp.Or(e.from.Former, e.from.Entry))
		}
	}
	p.Exclude = next.entries
	p.Scope.Excluded = next.bindings
	return p
}

// escape is a share that an exclusion stands for, but no longer matches.
type escape struct {
	Share
	from        state.Binding
	isSuccessor bool // it was made from a snapshot, and has taken the name that an excluded share had
}

// escapesFrom returns the shares that the bindings of one exclusion would lose, outer ones first.
func (f follower) escapesFrom(bindings []state.Binding) (list []escape) {
	for _, b := range bindings {
		isBound := map[btrfs.UUID]bool{}
		for _, id := range b.Shares {
			isBound[id] = true
		}
		for _, s := range f.Shares {
			isSuccessor := b.Former != "" && s.IsClone && s.Pool == b.Disk && s.IsCalled(b.Former)
			isMeant := isBound[s.UUID] || isBound[s.ID] || isSuccessor
			if isMeant && !matches([]string{b.Entry}, s) && utf8.ValidString(s.Name) {
				list = append(list, escape{Share: s, from: b, isSuccessor: isSuccessor})
			}
		}
	}
	return list
}

// remember binds an exclusion to the shares that it matches, and keeps those of its earlier ones that cannot be seen or
// named now. It reports whether there is any.
func (f follower) remember(next *entryList, entry string, earlier []state.Binding) (isInUse bool) {
	_, isExact := NameIn(entry)
	for _, s := range f.Shares {
		if !matches([]string{entry}, s) {
			continue
		}
		isInUse = true
		isNamed := isExact && s.IsCalled(entry)
		if isNamed || (next.count < maxRemembered && !model.IsTransient(s.Name)) {
			next.add(entry, s.Pool, s.key())
		}
	}
	for _, b := range earlier {
		for _, id := range b.Shares {
			if f.isOutOfSight(id, b.Disk, isExact && !isInUse) {
				next.add(entry, b.Disk, id)
			}
		}
		hasFormerName := func(s Share) bool { return s.Pool == b.Disk && s.IsCalled(b.Former) }
		if b.Former != "" && !slices.ContainsFunc(f.Shares, hasFormerName) {
			next.setFormer(entry, b.Disk, b.Former)
		}
	}
	return isInUse || len(boundTo(next.bindings, entry)) > 0
}

// isOutOfSight reports whether a share may still exist, although no entry can name it now. With mayReturn, that also holds
// for one that its pool does not list, such as a share that is read-only for a while.
func (f follower) isOutOfSight(id, disk btrfs.UUID, mayReturn bool) bool {
	if name, exists := f.names[id]; exists {
		return !utf8.ValidString(name)
	}
	return mayReturn || !slices.ContainsFunc(f.Pools, func(pool LocalPool) bool { return pool.Disk == disk && pool.IsRead })
}

// entryList collects one list of a policy with its bindings.
type entryList struct {
	entries  []string
	bindings []state.Binding
	count    int // of the calls of add
}

func (l *entryList) keep(entry string) {
	if !slices.Contains(l.entries, entry) {
		l.entries = append(l.entries, entry)
	}
}

func (l *entryList) add(entry string, disk, id btrfs.UUID) {
	l.keep(entry)
	l.bindings = bind(l.bindings, entry, disk, id)
	l.count++
}

func (l *entryList) setFormer(entry string, disk btrfs.UUID, former string) {
	for i, b := range l.bindings {
		if b.Entry == entry && b.Disk == disk && former != entry {
			l.bindings[i].Former = cmp.Or(b.Former, former)
		}
	}
}
