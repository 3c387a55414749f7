package btrfs

import "btrmesh/btrfs/internal/fstree"

// OpenInode is for the tests on real btrfs, which cannot be in this package.
var OpenInode = fstree.OpenInode
