// Package inplace changes live shares where they are: it reverts a share or folder to a snapshot, and converts a folder
// into a share. Mounts, exports and quota groups therefore keep pointing at the right data.
package inplace

import "btrmesh/btrfs"

// Pool adds the operations of this package to a pool.
type Pool struct{ *btrfs.Pool }

// On returns the operations on p. They are valid until p is closed.
func On(p *btrfs.Pool) *Pool { return &Pool{p} }
