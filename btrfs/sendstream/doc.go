// Package sendstream reads, checks, relays and writes btrfs send streams.
//
// It performs I/O only through the caller's io.Reader and io.Writer, and treats all
// input as untrusted. A command is returned only if a kernel could have produced its
// checksum, attributes and values. Checks that need a file system, such as whether
// the parent exists or a path is a regular file, are left to the receiver.
//
// The format is defined by fs/btrfs/send.h and send.c in Linux, versions 1 and 2:
//
//	stream    magic "btrfs-stream\0", u32 version, commands
//	command   u32 payload length, u16 type, u32 CRC32C, attributes
//	attribute u16 type, u16 length, value
//
// All integers are little endian. The CRC covers the command with its own field
// taken as zero, starts at zero and is not inverted. From version 2 on the DATA
// attribute has no length: it is the last one and takes the rest of the command.
package sendstream
