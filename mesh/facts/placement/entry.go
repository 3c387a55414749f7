package placement

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"btrmesh/btrfs"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/internal/spelling"
	"btrmesh/state"
)

// An entry is one element of Policy.Shares or Policy.Exclude: the name of a share or a glob, with or without POOL: in front.

func matches(entries []string, s Share) bool {
	return model.MatchesShare(entries, s.PoolName, s.Name)
}

// Literal returns the entry that matches exactly one name.
func Literal(name string) string { return globEscaper.Replace(name) }

var globEscaper = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`)

// NameIn reverses Literal. It reports false for a glob.
func NameIn(entry string) (name string, isExact bool) {
	var literal strings.Builder
	for i := 0; i < len(entry); i++ {
		switch c := entry[i]; {
		case c == '*', c == '?', c == '[':
			return "", false
		case c == '\\' && i+1 < len(entry):
			i++
		}
		literal.WriteByte(entry[i])
	}
	return literal.String(), true
}

// AsGlob returns a glob that matches the same names as an entry.
func AsGlob(entry string) string {
	name, isExact := NameIn(entry)
	if !isExact || name == "" {
		return entry
	}
	name = spelling.Compose(name)
	last, size := utf8.DecodeLastRuneInString(name)
	class := string(last)
	if !unicode.IsLetter(last) && !unicode.IsDigit(last) {
		class = `\` + class
	}
	return Literal(name[:len(name)-size]) + "[" + class + "]"
}

// WholePool returns the entry that matches every share of a pool.
func WholePool(pool string) string { return poolPrefix(pool) + "*" }

func poolPrefix(pool string) string { return Literal(pool) + ":" }

// IsCalled reports whether an entry is the exact name of s.
func (s Share) IsCalled(entry string) bool {
	return spelling.Equal(entry, Literal(s.Name)) || spelling.Equal(entry, poolPrefix(s.PoolName)+Literal(s.Name))
}

// IsInPoolOf reports whether an entry begins with the exact name of the pool of s.
func (s Share) IsInPoolOf(entry string) bool {
	return strings.HasPrefix(spelling.Compose(entry), spelling.Compose(poolPrefix(s.PoolName)))
}

// key returns the ID by which a binding refers to s.
func (s Share) key() btrfs.UUID { return cmp.Or(s.ID, s.UUID) }

// Selects reports whether the entries of p match the name of s. Reconcile also considers the scope of p.
func Selects(p state.Policy, s Share) bool {
	return (len(p.Shares) == 0 || matches(p.Shares, s)) && !matches(p.Exclude, s)
}

// Names reports whether p selects s by its exact name.
func Names(p state.Policy, s Share) bool { return slices.ContainsFunc(p.Shares, s.IsCalled) }

// Covers reports whether the owner has protected the pool of s with p.
func Covers(p state.Policy, s Share) bool {
	isPool := func(pool state.ProtectedPool) bool { return pool.Disk == s.Pool }
	return p.Scope.Version == 0 || slices.ContainsFunc(p.Scope.Pools, isPool)
}

// boundTo returns the IDs of the shares that an entry stands for.
func boundTo(bindings []state.Binding, entry string) (ids []btrfs.UUID) {
	for _, b := range bindings {
		if b.Entry == entry {
			ids = append(ids, b.Shares...)
		}
	}
	return ids
}

// bind returns the bindings with a share added to an entry. It may change their elements, but not the lists in those.
func bind(bindings []state.Binding, entry string, disk, id btrfs.UUID) []state.Binding {
	i := slices.IndexFunc(bindings, func(b state.Binding) bool { return b.Entry == entry && b.Disk == disk })
	switch {
	case i < 0:
		return append(bindings, state.Binding{Entry: entry, Disk: disk, Shares: []btrfs.UUID{id}})
	case !slices.Contains(bindings[i].Shares, id):
		bindings[i].Shares = append(slices.Clip(bindings[i].Shares), id)
	}
	return bindings
}

// Bind returns p with an entry of its selection standing for s, because the owner has just named that share.
func Bind(p state.Policy, entry string, s Share) state.Policy {
	p.Scope.Selected = bind(slices.Clone(p.Scope.Selected), entry, s.Pool, s.key())
	return p
}

// Cover returns p with further pools in its scope.
func Cover(p state.Policy, pools ...state.ProtectedPool) state.Policy {
	p.Scope.Version = state.ScopeVersion
	for _, pool := range pools {
		if !slices.Contains(p.Scope.Pools, pool) {
			p.Scope.Pools = append(slices.Clip(p.Scope.Pools), pool)
		}
	}
	return p
}
