// Package tree encodes restic's tree blobs and reads the snapshots that consist of them.
//
// A tree blob is a JSON document that lists the entries of one directory. Where restic's format cannot hold
// something, a node has the generic attribute "btrmesh.v1", which restic preserves. It is an object with these fields:
//
//	generation   the generation of the inode, which tells a reused inode number from the original
//	holes        the holes of a file as [offset, length]; blobs of zeros cover them too
//	sizes        the length of each blob of a file, which the index forgets when it loses the blob
//	mtime        [seconds, nanoseconds] of a time outside the years 0 to 9999
//	ctime        likewise
//	xattr_names  the names of all extended attributes in Base64, if one is not UTF-8
//	stub         true for the placeholder of a nested subvolume
//
// The meaning of a field never changes, and the decoder ignores the fields that it does not know.
//
// A restore turns the trees into a send stream. To resume at the receiver's checkpoint, it generates the earlier metadata again, which
// must match the checkpoint's fingerprint. It then loads only the later blobs. A request gets all blobs of one pack that the next
// 64 MiB of the stream need. Requests start in the order of the stream, so that checkpoints keep up with the download. An incremental
// stream clones the blobs that a file already has, and prefers less traffic to fewer requests.
//
// Stored trees are untrusted. Malformed ones yield errors that wrap [ErrInvalid].
package tree
