package btrfs

// OpenInode is for the tests on real btrfs, which cannot be in this package.
var OpenInode = openInode
