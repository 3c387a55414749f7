package btrfstest

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// maxPathLen limits relative paths in a mutated tree, in bytes. Send fails at 4096 bytes, and the
// test's directory prefix needs room too.
const maxPathLen = 3000

// Mutate applies ops random operations to the tree at dir. It creates files of every type, writes,
// punches holes, preallocates, clones, renames, exchanges, links, removes and sets every kind of
// attribute. The same seed and tree produce the same changes, except for timestamps set by the
// kernel.
//
// An operation that the file system refuses, such as a reflink on tmpfs or rmdir of a non-empty
// directory, is replaced by another and does not count. Any other error, such as ENOSPC, is
// returned. Mutate needs root and never follows a symlink out of dir. Nothing else may change the
// tree during the call.
func Mutate(dir string, seed uint64, ops int) error {
	m, err := newMutator(dir, seed)
	if err != nil {
		return fmt.Errorf("mutate %s: %w", dir, err)
	}
	if err := m.run(ops); err != nil {
		return fmt.Errorf("mutate %s with seed %d: %w", dir, seed, err)
	}
	return nil
}

// MutateRoot sets inheritable attributes on dir: a default ACL, a compression property and the
// setgid bit.
//
// It is separate from Mutate because a send stream first creates every file in the root under a
// temporary name. A receiver that applies the stream literally, as btrfs-progs 6.2 does, leaves the
// root's ACL and property on files that lack them on the source.
func MutateRoot(dir string, seed uint64) error {
	m, err := newMutator(dir, seed)
	root := node{".", fs.ModeDir}
	err = errors.Join(err,
		m.setAttribute(root, "system.posix_acl_default", m.acl()),
		m.setAttribute(root, "btrfs.compression", m.compression()),
		pathError("chmod", dir, unix.Chmod(dir, 0o2000|m.rng.Uint32N(0o1000))))
	if err != nil {
		return fmt.Errorf("mutate root %s: %w", dir, err)
	}
	return nil
}

// node is one path of the mutated tree.
type node struct {
	path string // relative to the root, which is "." and not among the nodes
	kind fs.FileMode
}

func (n node) isRegular() bool { return n.kind.IsRegular() }
func (n node) isDir() bool     { return n.kind.IsDir() }
func (n node) isFile() bool    { return !n.kind.IsDir() }
func (n node) isSymlink() bool { return n.kind == fs.ModeSymlink }

// mutator changes one tree and keeps an exact list of its paths.
type mutator struct {
	root   string
	seed   uint64
	source *rand.ChaCha8 // generates file contents
	rng    *rand.Rand    // draws from source
	nodes  []node
	serial int            // counter for unique names
	done   map[string]int // number of successful operations, by name
}

func newMutator(dir string, seed uint64) (*mutator, error) {
	var key [32]byte
	binary.LittleEndian.PutUint64(key[:], seed)
	source := rand.NewChaCha8(key)
	m := &mutator{root: dir, seed: seed, source: source, rng: rand.New(source), done: map[string]int{}}
	return m, filepath.WalkDir(dir, m.found)
}

func (m *mutator) found(path string, e fs.DirEntry, err error) error {
	if err != nil || path == m.root {
		return err
	}
	rel, err := filepath.Rel(m.root, path)
	m.nodes = append(m.nodes, node{rel, e.Type()})
	return err
}

func (m *mutator) run(ops int) error {
	const maxRefusals = 1000
	table := operations()
	refused := 0
	for n := 0; n < ops; {
		op := m.draw(table)
		err := op.do(m)
		switch {
		case err == nil:
			m.done[op.name]++
			n, refused = n+1, 0
		case !isRefusal(err):
			return fmt.Errorf("operation %d, %s: %w", n, op.name, err)
		case refused > maxRefusals:
			return fmt.Errorf("operation %d: %d consecutive refusals, most recently: %w", n, maxRefusals, err)
		default:
			refused++
		}
	}
	return nil
}

// operation is one kind of change. Its weight is its relative probability.
type operation struct {
	name   string
	weight int
	do     func(*mutator) error
}

// operations returns the operations that Mutate chooses from.
func operations() []operation {
	return []operation{
		{"create", 14, (*mutator).create},
		{"overwrite", 8, (*mutator).overwrite},
		{"append", 4, (*mutator).appendData},
		{"truncate", 4, (*mutator).truncate},
		{"sparse", 2, (*mutator).sparse},
		{"punch hole", 3, (*mutator).punchHole},
		{"zero range", 1, (*mutator).zeroRange},
		{"preallocate", 2, (*mutator).preallocate},
		{"clone range", 5, (*mutator).cloneRange},
		{"clone within", 2, (*mutator).cloneWithin},
		{"clone file", 2, (*mutator).cloneFile},

		{"mkdir", 6, (*mutator).mkdir},
		{"mkdir deep", 1, (*mutator).mkdirDeep},
		{"symlink", 3, (*mutator).symlink},
		{"link", 6, (*mutator).link},
		{"rename file", 8, (*mutator).renameFile},
		{"rename over", 2, (*mutator).renameOver},
		{"rename directory", 5, (*mutator).renameDirectory},
		{"exchange", 2, (*mutator).exchange},
		{"remove", 5, (*mutator).remove},
		{"rmdir", 2, (*mutator).rmdir},
		{"rmtree", 1, (*mutator).rmtree},

		{"character device", 1, (*mutator).characterDevice},
		{"block device", 1, (*mutator).blockDevice},
		{"fifo", 1, (*mutator).fifo},
		{"socket", 1, (*mutator).socket},

		{"user attribute", 4, (*mutator).userAttribute},
		{"trusted attribute", 2, (*mutator).trustedAttribute},
		{"remove attribute", 2, (*mutator).removeAttribute},
		{"compression property", 1, (*mutator).compressionProperty},
		{"capability", 3, (*mutator).capability},
		{"access acl", 3, (*mutator).accessACL},
		{"default acl", 2, (*mutator).defaultACL},
		{"chmod", 3, (*mutator).chmod},
		{"special bits", 1, (*mutator).specialBits},
		{"chown", 3, (*mutator).chown},
		{"times", 2, (*mutator).times},
	}
}

func (m *mutator) draw(table []operation) operation {
	sum := 0
	for _, op := range table {
		sum += op.weight
	}
	at := m.rng.IntN(sum)
	for _, op := range table {
		at -= op.weight
		if at < 0 {
			return op
		}
	}
	panic("random value exceeds the total weight") //nolint:forbidigo // unreachable
}

// errNoCandidate means that the tree has no path suitable for an operation.
var errNoCandidate = errors.New("no such path in the tree")

// refusals returns the errors that mean an operation does not apply to the chosen path, as opposed
// to a real failure.
func refusals() []error {
	return []error{
		errNoCandidate, unix.EINVAL, unix.EEXIST, unix.ENOTEMPTY, unix.ENOTDIR, unix.EISDIR, unix.EMLINK,
		unix.EOPNOTSUPP, unix.ENODATA, unix.ENOTTY, unix.EXDEV, unix.EPERM, unix.EACCES,
	}
}

func isRefusal(err error) bool {
	return slices.ContainsFunc(refusals(), func(r error) bool { return errors.Is(err, r) })
}

// pick returns a random node that satisfies want, or errNoCandidate.
func (m *mutator) pick(want func(node) bool) (node, error) {
	if len(m.nodes) == 0 {
		return node{}, errNoCandidate
	}
	start := m.rng.IntN(len(m.nodes))
	for i := range m.nodes {
		if n := m.nodes[(start+i)%len(m.nodes)]; want(n) {
			return n, nil
		}
	}
	return node{}, errNoCandidate
}

// directory returns a random parent for a new entry, often the root.
func (m *mutator) directory() string {
	n, err := m.pick(node.isDir)
	if err != nil || m.rng.IntN(6) == 0 || len(n.path) > maxPathLen-300 {
		return "."
	}
	return n.path
}

// any returns a random node of any type, occasionally the root.
func (m *mutator) any() node {
	n, err := m.pick(func(node) bool { return true })
	if err != nil || m.rng.IntN(20) == 0 {
		return node{".", fs.ModeDir}
	}
	return n
}

func (m *mutator) full(path string) string { return filepath.Join(m.root, path) }

// add records a new path.
func (m *mutator) add(path string, kind fs.FileMode) {
	m.nodes = append(m.nodes, node{path, kind})
}

// drop records the removal of a path and its descendants.
func (m *mutator) drop(path string) {
	m.nodes = slices.DeleteFunc(m.nodes, func(n node) bool { return within(n.path, path) })
}

// moved records the renaming of a path and its descendants.
func (m *mutator) moved(from, to string) {
	for i, n := range m.nodes {
		if within(n.path, from) {
			m.nodes[i].path = to + n.path[len(from):]
		}
	}
}

// fits reports whether a rename would keep all affected paths within maxPathLen.
func (m *mutator) fits(from, to string) bool {
	longest := 0
	for _, n := range m.nodes {
		if within(n.path, from) {
			longest = max(longest, len(n.path)-len(from))
		}
	}
	return len(to)+longest <= maxPathLen
}

// within reports whether path is dir or a descendant of it.
func within(path, dir string) bool {
	rest, found := strings.CutPrefix(path, dir)
	return found && (rest == "" || rest[0] == '/')
}

// newPath returns an unused path in a random directory.
func (m *mutator) newPath() string { return filepath.Join(m.directory(), m.newName()) }

// newName returns a name that is unique for the seed. Some names are edge cases: invalid UTF-8 with
// a newline, 255 bytes long, hidden, or with a leading dash and a space.
func (m *mutator) newName() string {
	m.serial++
	name := fmt.Sprintf("n%x_%d", m.seed, m.serial)
	switch m.rng.IntN(40) {
	case 0, 1:
		return "näme \n" + name + "\xff"
	case 2:
		return name + strings.Repeat("x", 255-len(name))
	case 3:
		return "." + name
	case 4:
		return "- " + name + `\"%`
	}
	return name
}
