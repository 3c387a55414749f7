package btrfs

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/fstree"
	"btrmesh/btrfs/internal/sys"
)

// Warnings returns messages about the share's nested subvolumes, which are not replicated, and its
// active swap files, which prevent snapshots.
func (p *Pool) Warnings(ctx context.Context, share Share) (list []string, err error) {
	defer sys.WrapError("examine share", share.Name, &err)
	dir, err := p.OpenKnown(share.ID, share.UUID)
	if err != nil {
		return nil, err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	var inside []string
	if !share.Top { // the others are shares of their own
		inside, err = nested(ctx, p.dir, fstree.Location{Tree: share.ID})
	}
	if err != nil {
		return nil, err
	}
	swap, err := SwapFilesIn(dir)
	if err != nil {
		return nil, err
	}
	return slices.Concat(
		warnEach(inside, nestedWarning),
		warnEach(swap, "active swap files prevent snapshots of this share: %s"),
	), nil
}

const nestedWarning = "nested subvolumes are not replicated, a replica has empty directories there: %s"

// NestedWarning returns the warning that nested subvolumes are not replicated. nested must not be
// empty.
func NestedWarning(nested []string) string { return warnEach(nested, nestedWarning)[0] }

// warnEach formats one warning about names. It returns nil if names is empty.
func warnEach(names []string, format string) []string {
	if len(names) == 0 {
		return nil
	}
	return []string{fmt.Sprintf(format, Some(names))}
}

// Some joins the first three names and appends a count of the rest.
func Some(names []string) string {
	const shown = 3
	list := strings.Join(names[:min(len(names), shown)], ", ")
	if more := len(names) - shown; more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	return list
}

// Folders returns the names of the non-empty, non-hidden directories in a pool's path that are not
// subvolumes. It omits those that hold only subvolumes or the snapshots of another tool. It returns
// nil for "/" and for an unavailable pool. It updates no access time.
func Folders(path string) []string {
	return folders(path, func(name string) bool { return !strings.HasPrefix(name, ".") })
}

// toolFolders begin the names of the hidden directories that programs make at the top of a disk.
var toolFolders = []string{DirName, ".Trash", ".recycle", ".beeshome", ".fseventsd", ".Spotlight-", ".TemporaryItems"}

// HiddenFolders is like [Folders] for the hidden directories, apart from wastebaskets and the indexes of known programs.
func HiddenFolders(path string) []string {
	return folders(path, func(name string) bool { return strings.HasPrefix(name, ".") && !isToolFolder(name) })
}

func isToolFolder(name string) bool {
	return slices.ContainsFunc(toolFolders, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

func folders(path string, isWanted func(name string) bool) (names []string) {
	dir, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECTORY|unix.O_NOATIME, 0)
	if err != nil {
		return nil
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	var top, st unix.Stat_t
	entries, err := dir.ReadDir(-1)
	if errors.Join(err, unix.Stat(path, &top)) != nil || path == "/" {
		return nil
	}
	for _, e := range entries {
		if !e.IsDir() || !isWanted(e.Name()) || unix.Lstat(filepath.Join(path, e.Name()), &st) != nil {
			continue
		}
		isFolder := st.Dev == top.Dev && st.Size > 0 // a subvolume has its own device; an empty directory has size 0
		if isFolder && !inSnapshotStore(e.Name()) && !holdsOnlySubvolumes(dir, e.Name()) {
			names = append(names, e.Name())
		}
	}
	slices.Sort(names)
	return names
}

const swapTable = "/proc/swaps"

// SwapFilesIn returns the paths of the swap files in use that are on the same
// subvolume as dir: each subvolume has a device number of its own.
func SwapFilesIn(dir *os.File) ([]string, error) {
	var top unix.Stat_t
	if err := unix.Fstat(int(dir.Fd()), &top); err != nil {
		return nil, err
	}
	runtime.KeepAlive(dir)
	table, err := os.Open(swapTable)
	if errors.Is(err, fs.ErrNotExist) { // a kernel without swap
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer table.Close() //nolint:errcheck // opened for reading
	paths, err := parseSwapTable(table)
	return slices.DeleteFunc(paths, func(path string) bool {
		var st unix.Stat_t
		return unix.Stat(path, &st) != nil || st.Dev != top.Dev
	}), err
}

// parseSwapTable returns the paths of the swap files in a table of the form of
// /proc/swaps: a heading, then path, type, size, used and priority.
func parseSwapTable(r io.Reader) ([]string, error) {
	var paths []string
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		if f := strings.Fields(lines.Text()); len(f) >= 2 && f[1] == "file" {
			paths = append(paths, unescape(f[0]))
		}
	}
	return paths, lines.Err()
}

var octal = regexp.MustCompile(`\\[0-3][0-7]{2}`)

// unescape undoes the three-digit octal escapes of tables in /proc.
func unescape(s string) string {
	return octal.ReplaceAllStringFunc(s, func(escape string) string {
		c, _ := strconv.ParseUint(escape[1:], 8, 8) // the pattern guarantees a valid byte
		return string([]byte{byte(c)})
	})
}
