// Package vault holds the tests and benchmarks that span its subpackages, which keep encrypted copies of btrfs snapshots in
// restic's repository format. None of them knows the mesh. From the bottom up:
//
//   - backend and s3 store files.
//   - format encodes and encrypts those files.
//   - repo stores blobs and snapshots, and prunes, checks and repairs a repository.
//   - tree encodes directories and restores a stored snapshot.
//   - backup writes a btrfs snapshot and compares it with the stored one.
package vault
