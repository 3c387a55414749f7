package backup

import (
	"btrmesh/btrfs/filetree"
	"btrmesh/btrfs/snapshot/inodes"
	"btrmesh/vault/tree"
)

// nodeOf returns the node of an inode, without content or subtree. It depends on nothing but the snapshot, so a lost tree
// can come out identical.
func nodeOf(inode inodes.Inode, name string) tree.Node {
	node := tree.Node{
		Name: name, Mode: inode.Mode, UID: inode.UID, GID: inode.GID,
		Modified: filetree.Time(inode.Modified), Changed: filetree.Time(inode.Changed),
		Inode: inode.Number, Generation: inode.Generation, Links: inode.Links,
		Device: inode.Device, Size: inode.Size, Target: inode.Target, Flags: inode.Flags,
	}
	for _, x := range inode.Xattrs {
		node.Xattrs = append(node.Xattrs, filetree.Xattr{Name: x.Name, Value: []byte(x.Value)})
	}
	return node
}

func rangeOf(e filetree.Extent) inodes.Range {
	return inodes.Range{Start: e.Offset, End: e.Offset + e.Length}
}

func extentOf(r inodes.Range) filetree.Extent {
	return filetree.Extent{Offset: r.Start, Length: r.Len()}
}
