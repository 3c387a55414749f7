package backend

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// LabelName is the file that describes a vault to readers without its key. restic ignores it, like ReserveName.
const LabelName = "btrmesh-label"

const maxLabelSize = 1 << 20

// Label returns the content of the label, or nil if there is none.
func (d *Dir) Label(ctx context.Context) (content []byte, err error) {
	err = d.with(ctx, func(root *os.Root) error {
		file, err := root.OpenFile(LabelName, os.O_RDONLY|unix.O_NONBLOCK, 0)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		content, err = io.ReadAll(io.LimitReader(file, maxLabelSize))
		return errors.Join(err, file.Close())
	})
	return content, err
}

// SetLabel replaces the label if it differs. An interruption may leave it missing or incomplete.
func (d *Dir) SetLabel(ctx context.Context, content []byte) error {
	if stored, err := d.Label(ctx); err == nil && bytes.Equal(stored, content) {
		return nil
	}
	return d.with(ctx, func(root *os.Root) error {
		if err := removeFile(root, LabelName); err != nil {
			return err
		}
		return writeFile(ctx, root, LabelName, content)
	})
}

// LastWritten returns the latest modification time among the files of a kind, or zero if there are none.
func (d *Dir) LastWritten(ctx context.Context, kind Kind) (last time.Time, err error) {
	err = d.with(ctx, func(root *os.Root) error {
		return walkKind(ctx, root, kind, func(_ string, info fs.FileInfo) error {
			if info.ModTime().After(last) {
				last = info.ModTime()
			}
			return nil
		})
	})
	return last, err
}
