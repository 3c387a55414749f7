package tree

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"btrmesh/btrfs/filetree"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
)

// Limits of a traversal. They bound its memory whatever a repository contains.
const (
	maxDepth     = 2048 // a deeper path cannot fit in PATH_MAX
	maxEntries   = MaxBlobSize / 128
	maxHeldBytes = 2 * MaxBlobSize
)

// place is a position in a traversal.
type place struct {
	path  string
	depth int
	held  int64 // bytes of the tree blobs above it that are in memory
}

var rootPlace = place{path: "."}

func (p place) join(name string) place {
	if p.path != "." {
		name = p.path + "/" + name
	}
	return place{path: name, depth: p.depth + 1, held: p.held}
}

// wrap adds the path to an error.
func (p place) wrap(err error) error { return fmt.Errorf("read %.500q: %w", p.path, err) }

// directory is a loaded tree blob. The zero value is empty.
type directory struct {
	place
	nodes []RawNode
}

// list loads the directory n. It returns an empty one if n is nil or another type of file; t may then be nil.
func (t *Tree) list(ctx context.Context, at place, n *Node) (directory, error) {
	if n == nil || !n.IsDir() || n.IsStub {
		return directory{place: at}, nil
	}
	if ctx.Err() != nil {
		return directory{}, context.Cause(ctx)
	}
	if at.depth > maxDepth {
		return directory{}, at.wrap(invalid("directories are nested more than %d deep", maxDepth))
	}
	id := format.Blob{Type: format.TreeBlob, ID: n.Subtree}
	size, _ := t.blobs.Size(id) // Load reports a missing blob
	at.held += int64(size)
	if at.held > maxHeldBytes {
		return directory{}, at.wrap(invalid("the listings along the path exceed %d MiB", maxHeldBytes>>20))
	}
	blob, err := t.blobs.Load(ctx, id)
	if err != nil {
		return directory{}, at.wrap(err)
	}
	dir := directory{place: at}
	for raw, err := range Nodes(blob) {
		if err != nil {
			return directory{}, at.wrap(err)
		}
		if len(dir.nodes) == maxEntries {
			return directory{}, at.wrap(invalid("more than %d entries", maxEntries))
		}
		dir.nodes = append(dir.nodes, raw)
	}
	return dir, nil
}

// lookup returns the zero RawNode if d lacks the name.
func (d directory) lookup(name string) RawNode {
	i, found := slices.BinarySearchFunc(d.nodes, name, func(n RawNode, name string) int { return strings.Compare(n.Name, name) })
	if !found {
		return RawNode{}
	}
	return d.nodes[i]
}

// decode returns nil for the zero RawNode.
func (d directory) decode(raw RawNode) (*Node, error) {
	if raw.Name == "" {
		return nil, nil
	}
	n, err := raw.Decode()
	if err != nil {
		return nil, d.wrap(err)
	}
	return &n, nil
}

// versions yields the nodes of each name in two directories, in order. A zero RawNode stands for a missing one.
func versions(before, after directory) iter.Seq2[RawNode, RawNode] {
	return func(yield func(old, now RawNode) bool) {
		olds, nows := before.nodes, after.nodes
		for len(olds) > 0 || len(nows) > 0 {
			var old, now RawNode
			takesOld := len(nows) == 0 || len(olds) > 0 && olds[0].Name <= nows[0].Name
			takesNow := len(olds) == 0 || len(nows) > 0 && nows[0].Name <= olds[0].Name
			if takesOld {
				old = olds[0]
				olds = olds[1:]
			}
			if takesNow {
				now = nows[0]
				nows = nows[1:]
			}
			if !yield(old, now) {
				return
			}
		}
	}
}

// eachChild calls visit for the nodes in the directory n, in order. It does nothing for another type of file.
func (t *Tree) eachChild(ctx context.Context, at place, n *Node, visit func(place, *Node) error) error {
	dir, err := t.list(ctx, at, n)
	if err != nil {
		return err
	}
	for _, raw := range dir.nodes {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		child, err := dir.decode(raw)
		if err != nil {
			return err
		}
		if err := visit(dir.join(raw.Name), child); err != nil {
			return err
		}
	}
	return nil
}

// comparison reads two trees side by side. before may be nil.
type comparison struct {
	before, after *Tree
	skipsEqual    bool // omit the names whose nodes are identical, and so everything below them
	// only, unless it is empty, omits the names that it does not touch.
	only filetree.Scope
}

// eachPair calls visit for each name in either of two directories, in order. A node is nil where its side lacks
// the name. Anything but a directory counts as empty.
func (c comparison) eachPair(ctx context.Context, at place, old, now *Node, visit func(at place, old, now *Node) error) error {
	if c.skipsEqual && old != nil && now != nil && old.Subtree == now.Subtree {
		return nil
	}
	before, err := c.before.list(ctx, at, old)
	if err != nil {
		return err
	}
	after, err := c.after.list(ctx, before.place, now)
	if err != nil {
		return err
	}
	for rawOld, rawNow := range versions(before, after) {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if c.skipsEqual && bytes.Equal(rawOld.JSON, rawNow.JSON) {
			continue
		}
		child := after.join(max(rawOld.Name, rawNow.Name))
		if len(c.only) > 0 && !c.only.Touches(child.path) {
			continue
		}
		oldChild, err := before.decode(rawOld)
		if err != nil {
			return err
		}
		newChild, err := after.decode(rawNow)
		if err != nil {
			return err
		}
		if err := visit(child, oldChild, newChild); err != nil {
			return err
		}
	}
	return nil
}

// isDamage reports whether err means that a blob is lost, as opposed to unreachable.
func isDamage(err error) bool {
	_, isBad := errors.AsType[*repo.DamageError](err)
	_, isMissing := errors.AsType[*MissingBlobError](err)
	return isBad || isMissing
}
