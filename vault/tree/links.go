package tree

import (
	"context"
	"crypto/sha256"

	"btrmesh/btrfs/filetree"
)

// inodeKey is equal for the names of one file. It includes the content and the attributes, so that wrong inode
// numbers in a tree cannot make one file take the place of another.
type inodeKey struct {
	fingerprint uint64
	metadata    filetree.Metadata
}

func (n *Node) inodeKey() inodeKey { return inodeKey{n.fingerprint(), n.metadata()} }

// firstNames holds the first path of each file with several names.
type firstNames map[inodeKey]string

// earlier returns the path at which a traversal has met n before, or "".
func (f firstNames) earlier(path string, n *Node) string {
	if !n.isLinked() {
		return ""
	}
	key := n.inodeKey()
	first, found := f[key]
	if !found {
		f[key] = path
	}
	return first
}

// linkSums holds a hash of all paths of each file with several names. Comparing nodes is not enough, because
// renaming a directory changes the paths of a file but none of its nodes.
type linkSums map[inodeKey][sha256.Size]byte

func (l linkSums) add(ctx context.Context, t *Tree, at place, n *Node) error {
	if n.isLinked() {
		key := n.inodeKey()
		sum := l[key]
		l[key] = sha256.Sum256(append(sum[:], at.path...))
	}
	return t.eachChild(ctx, at, n, func(at place, child *Node) error { return l.add(ctx, t, at, child) })
}

// of returns zeros for a file with one name.
func (l linkSums) of(n *Node) (sum [sha256.Size]byte) {
	if n.isLinked() {
		return l[n.inodeKey()]
	}
	return sum
}
