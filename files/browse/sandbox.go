package browse

import (
	"path"
	"slices"

	"btrmesh/btrfs/snapshot/nesting"
	"btrmesh/files/fileapi"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/quantity"
	"btrmesh/internal/shell"
)

// Sandbox describes the restrictions of the service that the browser runs in. The zero value has none.
type Sandbox struct {
	ReadOnly []string // directories that it may have made read-only
	// FreeMemory returns the bytes that a restore may write to a tmpfs, whose files count against the memory
	// limit of the service until they are deleted. It may be nil.
	FreeMemory func() (bytes int64, limited bool, err error)
}

// detourDir is on a disk, and the sandbox leaves it writable.
const detourDir = "/root"

// room limits the data of a restore.
type room struct {
	bytes    int64
	exceeded error // nil if there is no limit
}

// checkSandbox fails if the sandbox protects a destination. Otherwise it returns the room that it leaves there.
func (t tree) checkSandbox(dest destination, req fileapi.RestoreFile) (room, error) {
	sandbox := t.history.browser.Sandbox
	system, err := dest.FileSystem()
	if err != nil {
		return room{}, dest.explain(err)
	}
	name := shell.UnescapePath(dest.name)
	protected := slices.IndexFunc(sandbox.ReadOnly, func(dir string) bool { return nesting.Contains(dir, name) })
	if system.ReadOnly && protected >= 0 {
		return room{}, t.detour(dest, req, "the sandbox of btrmesh.service (ProtectSystem) makes "+sandbox.ReadOnly[protected]+" read-only")
	}
	if !system.InMemory || sandbox.FreeMemory == nil {
		return room{}, nil
	}
	free, limited, err := sandbox.FreeMemory()
	if err != nil || !limited {
		return room{}, err
	}
	reason := "files in a tmpfs count against the memory limit of btrmesh.service, which leaves " + quantity.IEC.Size(free) + " for them"
	return room{free, t.detour(dest, req, reason)}, nil
}

// detour returns an error whose hint restores to a disk, and then copies from there outside the sandbox.
func (t tree) detour(dest destination, req fileapi.RestoreFile, reason string) error {
	snapshot := t.root.snapshot.name
	via := path.Join(detourDir, "restored-"+snapshot+"-"+path.Base(dest.name))
	restore := hint.Restore.For(t.history.subject()).With("--at", snapshot).With("--to", via).
		SwitchIf("--allow-missing", req.AllowMissing).SwitchIf("--skip-damaged", req.SkipDamaged)
	copyOver := hint.Shell("sudo cp -aT --no-clobber")
	if req.Overwrite {
		copyOver = hint.Shell("sudo cp -aT --backup=numbered")
	}
	command := restore.Then(copyOver.For(shell.UnescapePath(via), shell.UnescapePath(dest.name)))
	return fail.BadDestination(dest.name, reason).Fact("restore to %s, copy from there, and delete that copy afterwards", via).Hint(command)
}
