// Package ownersim tests a mesh by acting as its owner. From a seed it chooses
// commands, accidents, mistakes and pauses, and after each one it checks the guarantees.
//
// The simulated owner reads the task list to find names for commands. The oracle, in the
// files oracle_*.go, does not. It knows only the disks and the owner's actions, treats every
// answer of a daemon as a claim to check, and shares no code with the packages that it judges.
//
// These functions check the guarantees:
//
//  1. Snapshots are complete and identical: identify, checkSnapshot, checkSuccession
//  2. Interruptions expose nothing partial: identify, checkTree, interrupt, expectOrder
//  3. "Safe" is based on evidence: checkCopies, checkSafe, checkCoverage, checkAlarms
//  4. No deletion is a surprise: checkDeletion, checkBases, checkAnnounced, checkPreview
//  5. Restores are exact: checkShare, checkTree, checkRestored, execRestoreFile
//  6. An edit changes only what it names: expect, checkEdit, checkOtherSettings, checkSettings, reapply
//  7. Previews are true, and hints are safe to paste: checkPreview, paste, pasteWarning, followRemedy
//  8. Disks are the source of truth: loseDatabase, followed by all other checks
//  9. Data goes only where both sides consented: checkConsent
//
// The histories of edits are an exception: their oracle compares the task list, as a table of copies, before and after
// each step, and the disks with that table in the end.
//
// Some histories have a vault. The oracle reads it with the key from its sheet, through the packages of the
// repository format, and applies the same checks as to a pool.
//
// Any history must pass those checks. While the owner follows the manual, the mesh is also
// "in order": expectOrder then requires a current copy of every share and a status without
// warnings. A mistake or accident ends the order until the owner tidies up.
//
// A failed simulation saves its history as a [Script], which a [Suite] can replay and shorten.
//
// Drivers connect the package to simulated nodes and to real daemons on btrfs.
package ownersim

import (
	"net/http"
	"time"

	"btrmesh/btrfs"
	"btrmesh/test/support/btrfstest"
)

// The pools of every appliance.
const (
	Pool = "tank"
	USB  = "usb"
)

// Appliance is a machine with two pools.
type Appliance interface {
	Name() string
	// Address returns the address at which other appliances join it.
	Address() string
	// Request sends a request to the control API as root and returns the body of the response.
	Request(*http.Request) ([]byte, error)
	// Kill stops the daemon without warning. It may be called during a Request.
	Kill()
	// Stop shuts the daemon down.
	Stop()
	// Start starts the daemon and waits until it answers.
	Start()
	// LoseDatabase restarts the daemon without its database, but with its key and mirror.
	LoseDatabase()
	// SwapDisk exchanges the disk of Pool in a stopped appliance with its spare, which starts out empty.
	SwapDisk()
	// PlugUSB attaches or detaches the disk of USB. It may restart the daemon.
	PlugUSB(attached bool)
	// Disk returns the disk of a pool.
	Disk(pool string) Disk
}

// Clock is implemented by the appliances of a simulation in virtual time.
type Clock interface {
	// SetClock makes the wall clock differ from the true time by offset.
	SetClock(offset time.Duration)
}

// Browser is implemented by the appliances whose web UI the owner can use.
type Browser interface {
	// OpenForm loads the page at path.
	OpenForm(path string) Form
}

// Form is a loaded form. Its methods submit it with text in one field, and all others as they were loaded.
type Form interface {
	Preview(field, text string)
	Save(field, text string) error
}

// Resizer is implemented by the disks of a simulation in virtual time.
type Resizer interface {
	Space() (btrfs.Space, error)
	Resize(totalBytes uint64)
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
	SetFull(full bool) error
}
