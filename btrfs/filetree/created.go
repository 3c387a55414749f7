package filetree

import (
	"errors"
	"io/fs"
	"path"
	"time"

	"golang.org/x/sys/unix"
)

// Created identifies an entry that a restore has made. It is stored as JSON, so its fields may only be added to.
type Created struct {
	Path     string `json:"path"`
	Inode    uint64 `json:"inode"`
	IsDir    bool   `json:"dir,omitempty"`
	Size     int64  `json:"size,omitempty"`
	Modified int64  `json:"modified,omitempty"` // in Unix nanoseconds
}

func createdOf(name string, st unix.Stat_t) Created {
	if isDir(st) {
		return Created{Path: name, Inode: st.Ino, IsDir: true}
	}
	return Created{Path: name, Inode: st.Ino, Size: st.Size, Modified: st.Mtim.Nano()}
}

// Recorder is told of staged entries before they get their names, a directory before its contents. Some may never get them.
// It must not keep the slice. A nil Recorder wants none.
type Recorder func([]Created)

// stagedTree is a staged entry, with the path that it will have.
type stagedTree struct {
	root node
	path string
}

// trees records staged entries with their contents.
func (record Recorder) trees(staged ...stagedTree) error {
	if record == nil {
		return nil
	}
	const maxPending = 1024
	var pending []Created
	add := func(c Created) {
		pending = append(pending, c)
		if len(pending) == maxPending {
			record(pending)
			pending = pending[:0]
		}
	}
	for _, one := range staged {
		if err := walkCreated(one.root, one.path, add); err != nil {
			return err
		}
	}
	record(pending)
	return nil
}

func walkCreated(n node, name string, visit func(Created)) error {
	st, err := n.stat()
	if err != nil {
		return &fs.PathError{Op: "stat", Path: name, Err: err}
	}
	visit(createdOf(name, st))
	if !isDir(st) {
		return nil
	}
	dir, err := openBeneath(n.dir, n.name, unix.O_DIRECTORY|unix.O_NOATIME)
	if errors.Is(err, unix.EPERM) { // only its owner may ask for that
		dir, err = n.openDir()
	}
	if err != nil {
		return err
	}
	defer release(dir)
	children, err := dir.Readdirnames(-1)
	if err != nil {
		return err
	}
	for _, child := range children {
		if err := walkCreated(node{dir, child}, path.Join(name, child), visit); err != nil {
			return err
		}
	}
	return nil
}

// Present describes the entry that is at a destination now.
type Present struct {
	Created           // without a path
	Device  uint64    // of its subvolume
	Changed time.Time // of its inode, as by FileTime
}

// Is reports whether p is the inode c, with the same size and modification time.
func (p Present) Is(c Created) bool {
	c.Path = ""
	return p.Created == c
}

// Present describes a destination that exists.
func (d *Destination) Present() (Present, error) {
	st, err := d.node.stat()
	if err != nil {
		return Present{}, &fs.PathError{Op: "stat", Path: d.node.name, Err: err}
	}
	return Present{Created: createdOf("", st), Device: st.Dev, Changed: time.Unix(st.Ctim.Unix())}, nil
}

// RemoveFile deletes a destination that is no directory, unless it is open for writing or locked by a flag.
func (d *Destination) RemoveFile() (isRemoved bool, _ error) {
	err := d.CheckClosed()
	if err == nil {
		err = unix.Unlinkat(fd(d.node.dir), d.node.name, 0)
	}
	if errors.Is(err, ErrUnsaved) || errors.Is(err, unix.EPERM) {
		return false, nil
	}
	return err == nil, err
}

// RemoveEmptyDir deletes the directory of some name in a destination, if that is empty and not locked.
func (d *Destination) RemoveEmptyDir(name string) error {
	dir, err := d.OpenDir()
	if err != nil {
		return err
	}
	defer release(dir)
	err = unix.Unlinkat(fd(dir), name, unix.AT_REMOVEDIR)
	if isOneOf(err, unix.ENOTEMPTY, unix.EEXIST, unix.EPERM, unix.EBUSY) {
		return nil
	}
	return err
}
