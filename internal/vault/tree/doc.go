// Package tree encodes restic's tree blobs and reads the snapshots that consist of them.
//
// A tree blob is a JSON document that lists the entries of one directory. Where restic's format cannot hold
// something, a node has an additional field, which restic ignores:
//
//	btrmesh_generation  the generation of the inode, which tells a reused inode number from the original
//	btrmesh_holes       the holes of a file as [offset, length]; blobs of zeros cover them too
//	btrmesh_sizes       the length of each blob of a file, which the index forgets when it loses the blob
//	btrmesh_mtime       [seconds, nanoseconds] of a time outside the years 0 to 9999
//	btrmesh_ctime       likewise
//	btrmesh_name        within an extended attribute, its name in Base64 if that is not UTF-8
//	btrmesh_stub        true for the placeholder of a nested subvolume
//
// The meaning of a field never changes, and the decoder ignores the fields that it does not know.
//
// Stored trees are untrusted. Malformed ones yield errors that wrap [ErrInvalid].
package tree
