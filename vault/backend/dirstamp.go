package backend

import (
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// A DirStamp tells the directory of a repository from a copy of it. It is the change time of the config file in
// nanoseconds, which survives a remount, and which a copying tool cannot set. Zero means unknown.
type DirStamp int64

// Stamp returns the stamp of d, or zero if the config file is missing.
func (d *Dir) Stamp() (DirStamp, error) {
	config := filepath.Join(d.path, Handle{Kind: Config}.Path())
	var stat unix.Stat_t
	err := unix.Stat(config, &stat)
	if errors.Is(err, unix.ENOENT) {
		return 0, nil
	}
	if err != nil {
		return 0, Classify(&os.PathError{Op: "stat", Path: config, Err: err})
	}
	return DirStamp(stat.Ctim.Nano()), nil
}
