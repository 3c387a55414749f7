// Package digest computes a hash for each directory of a read-only subvolume, so that two machines
// can compare their copies of a snapshot without transferring its data.
//
// [Tree.Directories] reads the whole subvolume and yields the hashes in the same order for every
// copy. When the hashes of a directory differ, [Tree.Entries] returns the hashes of its entries and
// [Compare] identifies the differences.
//
// Every copy made by btrfs send and a correct receiver has the same digest. The digest covers type,
// permissions, owner, modification time, extended attributes, content and hard links. Holes are
// treated as zeros, because a version 1 stream sends a punched hole as zeros and no version
// distinguishes preallocated space from a hole. The digest excludes SELinux labels, which the
// kernel assigns to new files, and the empty directories that replace nested subvolumes; see
// [btrfs.StubInode].
//
// The hashes are sums of XXH64 values. They detect corruption by a disk, memory or a file system
// bug, but not deliberate collisions.
package digest
