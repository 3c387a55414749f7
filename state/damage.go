package state

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"btrmesh/internal/durable"
)

// DamagedError lists the corrupt files of a store.
type DamagedError struct {
	Dir   string
	Files map[string]error // errors by file name; never empty
	Aside string           // where the files were moved; empty if they were not
}

func (e *DamagedError) Error() string {
	var text []string
	for _, name := range slices.Sorted(maps.Keys(e.Files)) {
		text = append(text, fmt.Sprintf("%s: %v", name, e.Files[name]))
	}
	return fmt.Sprintf("state %s is damaged: %s", e.Dir, strings.Join(text, "; "))
}

// Kinds of file damage.
var (
	errChecksum  = errors.New("checksum mismatch")
	errTruncated = errors.New("file is truncated")
)

// isDamage reports whether a read error means that the file is corrupt or missing, rather than
// temporarily inaccessible. btrfs reports a checksum failure as EIO.
func isDamage(err error) bool {
	_, isPathError := errors.AsType[*fs.PathError](err)
	return !isPathError || errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EUCLEAN)
}

// Aside lists the damaged files and directories that were moved aside in the store's parent
// directory. The daemon does not use them; the operator may delete them.
func Aside(above string) ([]string, error) { return filepath.Glob(filepath.Join(above, "*.damaged-*")) }

// asideName returns an unused, timestamped name next to path.
func asideName(path string) string {
	for now := time.Now().UTC(); ; now = now.Add(time.Second) {
		name := path + now.Format(".damaged-20060102T150405Z")
		if _, err := os.Lstat(name); err != nil {
			return name
		}
	}
}

// setAside moves the damaged store aside. If only logs are damaged, it moves just the logs, all of
// them. The tables still hold the state as of the last start.
func (e *DamagedError) setAside() error {
	e.Aside = asideName(e.Dir)
	logs, err := filepath.Glob(filepath.Join(e.Dir, "*"+logExt))
	for name := range e.Files {
		if filepath.Ext(name) != logExt {
			_ = os.Remove(filepath.Join(e.Dir, ballastName)) // do not keep its space allocated
			return errors.Join(os.Rename(e.Dir, e.Aside), durable.SyncDir(filepath.Dir(e.Dir)))
		}
	}
	if err = errors.Join(err, os.Mkdir(e.Aside, 0o700)); err != nil {
		return err
	}
	for _, log := range slices.Backward(logs) { // newest first, so that a crash leaves no gap
		err = errors.Join(err, os.Rename(log, filepath.Join(e.Aside, filepath.Base(log))))
	}
	return errors.Join(err, durable.SyncDir(e.Aside), durable.SyncDir(e.Dir), durable.SyncDir(filepath.Dir(e.Dir)))
}
