// Package ownersim tests a mesh by acting as its owner. From a seed it chooses
// commands, accidents and mistakes, and after each one it checks the guarantees.
//
// The oracle learns about shares and copies only from the disks and from what
// the owner did. It asks the daemons for their tasks, and otherwise treats their
// answers as claims to check. It shares no code with the packages that it judges.
//
// Drivers connect it to simulated nodes and to real daemons on btrfs.
package ownersim

import (
	"net/http"

	"btrmesh/btrfs/btrfstest"
)

// Pool is the name of the pool of every appliance.
const Pool = "tank"

// Appliance is a paired machine with one pool.
type Appliance interface {
	Name() string
	// Request sends a request to the control API and returns the body of the response.
	Request(*http.Request) ([]byte, error)
	// Kill stops the daemon without warning.
	Kill()
	// Start starts the daemon and waits until it answers.
	Start()
	// SwapDisk exchanges the disk of a stopped appliance with its spare, which starts out empty.
	SwapDisk()
	// Disk returns the disk that is mounted now.
	Disk() Disk
}

// Disk gives access to a pool without the daemon's knowledge. Paths are relative
// to the pool. [btrfstest.Fake] implements it and documents the methods.
type Disk interface {
	Dump() ([]btrfstest.Dumped, error)
	CreateShare(name string) error
	RenameShare(name, to string) error
	WriteFile(share, name string, data []byte) error
	CloneSubvolume(path, share string) error
	DeleteSubvolume(path string) error
	MakeWritable(path string) error
	CorruptFile(path, name string) error
}
