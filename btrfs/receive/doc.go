// Package receive atomically turns a btrfs send stream into a read-only snapshot below
// .btrmesh on a target pool.
//
// It has two layers. [Apply] and [Seal] make a received subvolume in any
// directory. [Target] adds the replica tree of one pool: staging in incoming/,
// the commit into replicas/, listing, deleting and sweeping after a crash.
//
// Streams are untrusted. [sendstream.Reader] performs the checks that need no file system, and
// this package performs the rest. Every path is resolved with openat2 beneath the staging
// subvolume without following symbolic links, and only regular files are read or written.
// Setuid bits, capabilities and device nodes are preserved as content.
//
// The package requires root, the capabilities that [CheckCapabilities] checks, and a mounted
// /proc.
package receive
