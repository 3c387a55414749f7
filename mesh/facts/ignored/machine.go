package ignored

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"btrmesh/btrfs"
	"btrmesh/internal/ignore"
	"btrmesh/internal/machine/mounts"
	"btrmesh/internal/stall"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/facts/shares"
	"btrmesh/mesh/facts/sharetree"
	"btrmesh/state"
)

// subvolume is a share or one of its parts.
type subvolume struct {
	btrfs.Share
	id     btrfs.UUID // see state.Share
	pool   string
	isPart bool
}

func (s subvolume) address() string { return s.pool + ":" + s.Name }

// directory is a pool or a subvolume, with the path that patterns use for it.
type directory struct {
	path string
	at   mounts.Location
}

// machine has the shares that a path can lead to. It omits those of pools that are unavailable.
type machine struct {
	subvolumes  []subvolume
	directories []directory
	mounts      mounts.Table
	records     []state.Share
}

func survey(ctx context.Context, store *state.Store, all *pools.Set) (*machine, error) {
	records, err := state.Read(store, (*state.Tx).Shares)
	if err != nil {
		return nil, fmt.Errorf("read share records: %w", err)
	}
	m := &machine{records: records}
	all.Each(stall.Hurry(ctx), func(p *pools.Pool) error { return m.add(ctx, p) }) // status reports the pools that cannot be read
	return m, ctx.Err()
}

func (m *machine) add(ctx context.Context, pool *pools.Pool) error {
	listed, err := pool.Shares.Shares(ctx)
	if err != nil && len(listed) == 0 {
		return err
	}
	// The patterns of a share at the root of the machine need no binding, because both readings are the same.
	listed = slices.DeleteFunc(listed, func(s btrfs.Share) bool { return s.Path == "" || s.Path == "/" || !utf8.ValidString(s.Path) })
	outline := sharetree.OfSubvolumes(listed)
	for _, s := range listed {
		found := subvolume{Share: s, id: s.UUID, pool: pool.Name}
		if i := slices.IndexFunc(m.records, func(r state.Share) bool { return r.Subvolume == s.UUID }); i >= 0 {
			found.id = m.records[i].ID
		}
		isOnSameMount := func(outer btrfs.Share) bool { return outer.Elsewhere == s.Elsewhere }
		found.isPart = slices.ContainsFunc(outline.At(s.Name).Around(), isOnSameMount)
		m.subvolumes = append(m.subvolumes, found)
	}
	dir, err := pool.RealPath()
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	if err != nil {
		return err
	}
	if m.mounts == nil {
		if m.mounts, err = mounts.Read(); err != nil {
			return err
		}
	}
	at := m.mounts.Locate(dir)
	m.directories = append(m.directories, directory{pool.Path, at})
	for _, s := range listed {
		if s.Elsewhere {
			m.directories = append(m.directories, directory{s.Path, at.Top().Join(s.Name)})
		}
	}
	return nil
}

// holderOf returns the innermost subvolume that a rule names by a path from shares.PathsOf, and that path. It is "" if there is none.
func (m *machine) holderOf(r ignore.Rule) (holder subvolume, dir string) {
	for _, s := range m.subvolumes {
		for _, at := range shares.PathsOf(s.Share) {
			if _, isInside := r.Cut(at); isInside && len(at) > len(dir) {
				holder = s
				dir = at
			}
		}
	}
	return holder, dir
}

// selected returns the rules that a path with wildcards gives for the tops of the shares, without repetitions.
func (m *machine) selected(r ignore.Rule) (rules []ignore.Rule) {
	if names, globs := r.Split(); len(names) == 0 || len(globs) == 0 { // /*/cache starts at the top of each share
		return nil
	}
	for _, s := range m.subvolumes {
		for _, inside := range shares.Below(r, s.Share) {
			if !s.isPart && !slices.Contains(rules, inside) {
				rules = append(rules, inside)
			}
		}
	}
	return rules
}

// leadsIntoShare reports whether a rule needs no further resolution.
func (m *machine) leadsIntoShare(r ignore.Rule) bool {
	_, dir := m.holderOf(r)
	return dir != "" || len(m.selected(r)) > 0
}

// anyShareHas reports whether a share has an entry with a path from its top. The system's shares have the machine's own names.
func (m *machine) anyShareHas(names []string) bool {
	return slices.ContainsFunc(m.subvolumes, func(s subvolume) bool {
		if s.isPart || s.System {
			return false
		}
		_, err := os.Lstat(path.Join(s.Path, path.Join(names...)))
		return err == nil
	})
}

// links says which symbolic links and mounts a path is followed through.
type links bool

const (
	outsideShares links = false // clients can make links in a share, which must not redirect a pattern
	everywhere    links = true
)

// followed returns a rule with the path that its pool or share has for the same directory.
func (m *machine) followed(r ignore.Rule, through links) ignore.Rule {
	names, globs := r.Split()
	dir := "/"
	for ; len(names) > 0; names = names[1:] {
		next, isFollowed := m.step(dir, names[0], through)
		if !isFollowed {
			break
		}
		dir = next
	}
	stem := path.Join(m.usualPath(dir), path.Join(names...))
	return r.With(path.Join(ignore.Literal(stem), path.Join(globs...)))
}

// step returns the directory that a name in dir leads to.
func (m *machine) step(dir, name string, through links) (next string, isFollowed bool) {
	entry := ignore.Rule{Glob: ignore.Literal(path.Join(m.usualPath(dir), name))}
	holder, at := m.holderOf(entry)
	isInShare := at != "" && !holder.System
	if (isInShare && through == outsideShares) || !m.mayRead(path.Join(dir, name)) {
		return "", false
	}
	next, err := filepath.EvalSymlinks(path.Join(dir, name))
	return next, err == nil
}

// mayRead reports whether a path is on a file system that cannot hang for lack of a server, and is not the kernel's own.
func (m *machine) mayRead(name string) bool {
	unsuitable := []string{"nfs", "cifs", "smb", "fuse", "ceph", "9p", "autofs", "proc", "sysfs"}
	mount := m.mounts.Containing(name)
	return mount.Path != "" && !slices.ContainsFunc(unsuitable, func(prefix string) bool { return strings.HasPrefix(mount.Type, prefix) })
}

// usualPath returns the path that a pool or share has for a directory, whichever mount shows it. dir has no symbolic links.
func (m *machine) usualPath(dir string) string {
	at := m.mounts.Locate(dir)
	usual := dir
	depth := -1
	for _, d := range m.directories {
		if rel, isInside := d.at.Rel(at); isInside && len(d.at.Path) > depth {
			usual = path.Join(d.path, rel)
			depth = len(d.at.Path)
		}
	}
	return usual
}

// expanded resolves a rule such as /export/*/cache, whose first wildcard stands for links to shares or for their mounts.
func (m *machine) expanded(r ignore.Rule) (rules []ignore.Rule) {
	const maxEntries = 1000
	names, globs := r.Split()
	if len(names) == 0 || len(globs) < 2 || globs[0] == "**" || !m.mayRead(r.Stem()) {
		return nil
	}
	entries, err := os.ReadDir(r.Stem())
	if err != nil || len(entries) > maxEntries { // the preview then says that it matches nothing
		return nil
	}
	for _, e := range entries {
		if isMatch, _ := path.Match(globs[0], e.Name()); !isMatch { // ignore.Parse has validated it
			continue
		}
		one := m.followed(r.With("/"+path.Join(globs[1:]...)).From(path.Join(r.Stem(), e.Name())), outsideShares)
		if m.leadsIntoShare(one) && !slices.Contains(rules, one) {
			rules = append(rules, one)
		}
	}
	return rules
}

// rootNames are the directories that lists for the backup of a whole Linux machine begin with.
var rootNames = []string{
	"bin", "boot", "dev", "etc", "home", "lib", "media", "mnt", "mnt2", "opt", "proc", "root", "run", "srv", "sys", "tmp", "usr", "var",
}

// LooksRooted reports whether a pattern begins with a directory that this or any Linux machine has at its root.
func LooksRooted(r ignore.Rule) bool {
	names, _ := r.Split()
	if !path.IsAbs(r.Glob) || len(names) == 0 {
		return false
	}
	if slices.Contains(rootNames, names[0]) {
		return true
	}
	entries, err := os.ReadDir("/") // unlike a stat, this does not wait for a mount
	return err == nil && slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.Name() == names[0] && !e.Type().IsRegular() })
}
