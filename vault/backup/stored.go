package backup

import (
	"context"
	"errors"
	"slices"
	"strings"

	"btrmesh/vault/format"
	"btrmesh/vault/repo"
	"btrmesh/vault/tree"
)

// maxCachedBytes limits the tree blobs that are kept for finding moved files.
const maxCachedBytes = 16 << 20

// listing is a stored directory. The zero value stands for one that is absent or lost.
type listing struct {
	nodes    []tree.RawNode // sorted by name
	bytes    int
	isIntact bool
}

func (l listing) find(name string) (tree.RawNode, bool) {
	i, found := slices.BinarySearchFunc(l.nodes, name, func(n tree.RawNode, name string) int { return strings.Compare(n.Name, name) })
	if !found {
		return tree.RawNode{}, false
	}
	return l.nodes[i], true
}

// decode returns the node with a name, or nil if there is no valid one.
func (l listing) decode(name string) *tree.Node {
	raw, found := l.find(name)
	if !found {
		return nil
	}
	node, err := raw.Decode()
	if err != nil {
		return nil
	}
	return &node
}

// storedTrees reads the trees of one stored snapshot. Damage makes the affected nodes absent instead of causing an error:
// a run then reads those files again, and a comparison reports them.
type storedTrees struct {
	from  *repo.Reader
	root  *tree.Node
	cache map[format.ID]listing
}

func newStoredTrees(from *repo.Reader) *storedTrees {
	return &storedTrees{from: from, cache: map[format.ID]listing{}}
}

// open selects a snapshot and returns the node of its top directory, or nil.
func (s *storedTrees) open(ctx context.Context, snapshot Parent) (*tree.Node, error) {
	if snapshot.Root.IsZero() {
		return nil, nil
	}
	root, err := s.descend(ctx, &tree.Node{Subtree: snapshot.Root}, strings.TrimPrefix(snapshot.Path, "/"))
	s.root = root
	return root, err
}

// find returns the node at a path relative to the top directory, or nil.
func (s *storedTrees) find(ctx context.Context, path string) (*tree.Node, error) {
	return s.descend(ctx, s.root, path)
}

func (s *storedTrees) descend(ctx context.Context, node *tree.Node, path string) (*tree.Node, error) {
	passed := map[format.ID]listing{}
	hasGrown := false
	for name := range strings.SplitSeq(path, "/") {
		if node == nil {
			break
		}
		dir, isCached := s.cache[node.Subtree]
		if !isCached {
			var err error
			dir, err = s.list(ctx, node)
			if err != nil {
				return nil, err
			}
			s.cache[node.Subtree] = dir
			hasGrown = true
		}
		passed[node.Subtree] = dir
		node = dir.decode(name)
	}
	if hasGrown && s.cachedBytes() > maxCachedBytes {
		s.cache = passed // the next file probably comes from the same place
	}
	return node, nil
}

func (s *storedTrees) cachedBytes() int {
	const overhead = 4 << 10 // also keeps the number of entries low
	total := 0
	for _, dir := range s.cache {
		total += overhead + dir.bytes
	}
	return total
}

// list loads the entries of a node, which may be nil or a file.
func (s *storedTrees) list(ctx context.Context, node *tree.Node) (listing, error) {
	if node == nil || node.Subtree.IsZero() {
		return listing{}, nil
	}
	blob, err := s.from.Load(ctx, format.Blob{Type: format.TreeBlob, ID: node.Subtree})
	if _, isDamaged := errors.AsType[*repo.DamageError](err); isDamaged {
		return listing{}, nil
	}
	if err != nil {
		return listing{}, err
	}
	return parseListing(blob), nil
}

func parseListing(blob []byte) listing {
	dir := listing{bytes: len(blob), isIntact: true}
	for raw, err := range tree.Nodes(blob) {
		if err != nil {
			return listing{}
		}
		dir.nodes = append(dir.nodes, raw)
	}
	return dir
}
