// Package btrfs manages pools, shares and snapshots, and produces send streams. It calls the
// kernel's ioctls directly, without cgo or btrfs-progs. Struct layouts and constants follow
// include/uapi/linux/btrfs.h and btrfs_tree.h.
//
// The low-level functions take an open directory and single path components. Unless documented
// otherwise, they need CAP_SYS_ADMIN and are safe for concurrent use. The directory must stay open
// during the call.
package btrfs
