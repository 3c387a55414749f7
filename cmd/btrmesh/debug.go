package main

import (
	"errors"
	"io/fs"
	"os"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/btrfs"
	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
)

func debugCommand() command {
	return group("debug",
		commandDoc{summary: "Collect diagnostics, or send and receive without the daemon"},
		debugSendCommand(),
		debugReceiveCommand(),
		leaf{
			name: "bundle", slow: true, run: runBundle, reach: reachHere,
			flags: []cli.Flag{
				flagOutput.define("`FILE` to write (default: btrmesh-DATE.tar.gz)", "o"),
				nodeFlags()[0],
			},
			help: commandDoc{
				summary:  "Collect diagnostics for a bug report",
				details:  "The archive omits secrets but contains the names of shares and appliances.",
				examples: []string{"sudo btrmesh debug bundle -o report.tar.gz"},
			},
		})
}

// debugCode is an error code that only debug send and debug receive return.
type debugCode string

const (
	codeNeedsRoot       debugCode = "needs_root"
	codePathNotFound    debugCode = "path_not_found"
	codePathExists      debugCode = "path_exists"
	codeNotReadOnly     debugCode = "not_read_only"
	codeNoParent        debugCode = "no_parent"
	codeBadStream       debugCode = "bad_stream"
	codeOldKernel       debugCode = "old_kernel"
	codeSubvolumeExists debugCode = "subvolume_exists"
)

var debugExits = map[debugCode]int{
	codeNeedsRoot:       problem.ExitNotAllowed,
	codePathNotFound:    problem.ExitNotFound,
	codePathExists:      problem.ExitConflict,
	codeNotReadOnly:     problem.ExitConflict,
	codeNoParent:        problem.ExitConflict,
	codeBadStream:       problem.ExitTransfer,
	codeOldKernel:       problem.ExitConflict,
	codeSubvolumeExists: problem.ExitConflict,
}

func (c debugCode) errorf(format string, args ...any) *problem.Error {
	e := problem.Errorf(string(c), format, args...)
	e.Exit = debugExits[c]
	return e
}

// needRoot returns an error unless the process runs as root, as the kernel requires for send and receive.
func (s *session) needRoot() error {
	if os.Geteuid() == 0 {
		return nil
	}
	return codeNeedsRoot.errorf("%s needs root.", commandPath(s.line)).Hint(hint.Line(lineOf(s.line)[1:]))
}

// streamSummary describes a transferred stream, for example "full, 1.2 GiB in 8s".
func (s *session) streamSummary(kind string, bytes, milliseconds int64) string {
	return kind + ", " + s.Units.Size(bytes) + " in " + quantity.Duration(time.Duration(milliseconds)*time.Millisecond)
}

// subvolumeAt describes the subvolume whose top directory is at path.
func subvolumeAt(path string) (btrfs.Subvolume, error) {
	dir, err := os.Open(path)
	if err != nil {
		return btrfs.Subvolume{}, pathError(path, err)
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	sub, err := btrfs.Info(dir)
	return sub, pathError(path, err)
}

// poolAt opens the file system that path is on.
func poolAt(path string) (*btrfs.Pool, error) {
	pool, err := btrfs.OpenPool(path)
	return pool, pathError(path, err)
}

// pathError gives an error about a path from the command line its code and exit status.
func pathError(path string, err error) error {
	if foreign, ok := errors.AsType[*btrfs.ForeignError](err); ok {
		return problem.Errorf(problem.CodeNotBtrfs, "%s is on %s, not on btrfs.", path, foreign.Type)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fail.Unreadable(codePathNotFound.errorf("%s does not exist.", path), err)
	case errors.Is(err, btrfs.ErrNotBtrfs):
		return problem.Errorf(problem.CodeNotBtrfs, "%s is not on btrfs.", path)
	case errors.Is(err, btrfs.ErrNotSubvolume):
		return problem.Errorf(problem.CodeNotASubvolume, "%s is not the top of a subvolume.", path)
	}
	return err
}
