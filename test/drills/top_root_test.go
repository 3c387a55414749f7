//go:build root

package drills

import (
	"io/fs"
	"os"
	"syscall"
)

// loseFilesAtTop saves a plain folder and a file at the top of the tank. The owner rolls back their deletion, and then
// loses the disk.
func (d *drill) loseFilesAtTop() {
	files := []string{"notes", "recordings/live/song"}
	wantFiles := func(after string) {
		for _, name := range files {
			if have, err := os.ReadFile(d.source.path(name)); err != nil || string(have) != contentOf(name) {
				d.fail(nothingVanishes, "after the %s, %s has %q: %v", after, name, have, err)
			}
		}
	}
	d.must(os.MkdirAll(d.source.path("recordings/live"), 0o755))
	for _, name := range files {
		d.must(os.WriteFile(d.source.path(name), []byte(contentOf(name)), 0o644))
	}
	d.syncEverywhere()

	d.must(os.RemoveAll(d.source.path("recordings")))
	d.do(d.source, "rollback", "tank:_top", "--to", "latest")
	wantFiles("rollback")

	d.syncEverywhere()
	d.loseSourceDisk()
	wantFiles("recovery")
}

// readTop returns the files of the tank that are neither in .btrmesh nor in another subvolume.
func (d *drill) readTop(a *appliance) tree {
	const subvolumeInode = 256
	files := tree{}
	tank := os.DirFS(a.tank.dir)
	d.must(fs.WalkDir(tank, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		var st syscall.Stat_t
		if err := syscall.Lstat(a.path(name), &st); err != nil {
			return err
		}
		switch {
		case name == ".btrmesh", st.Ino == subvolumeInode:
			return fs.SkipDir
		case entry.Type().IsRegular():
			content, err := fs.ReadFile(tank, name)
			files[name] = string(content)
			return err
		}
		return nil
	}))
	return files
}
