// Package btrfs manages pools, shares and snapshots, and produces send streams. It calls the
// kernel's ioctls directly, without cgo or btrfs-progs. Struct layouts and constants follow
// include/uapi/linux/btrfs.h and btrfs_tree.h.
//
// The low-level functions take an open directory and single path components. Unless documented
// otherwise, they need CAP_SYS_ADMIN and are safe for concurrent use. The directory must stay open
// during the call.
//
// One pass surveys a snapshot. It yields the estimate, the inode flags, the data to prefetch and the bytes that the kernel
// omits.
//
// Pool listings are cached until the pool changes, so a run does not reread every kept snapshot. A first run lists only its
// own share. It finds the snapshots that other tools took of it through an index of parents, which each use updates from the
// leaves of the root tree that were written since. The index only names candidates, and each is read again.
package btrfs
