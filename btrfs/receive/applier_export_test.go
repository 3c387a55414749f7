package receive

import (
	"context"
	"errors"
	"io"
	"os"

	"btrmesh/btrfs/sendstream"
)

// ApplyDraining is like Apply but drains the applier, as a checkpoint does, before each
// command for which now returns true.
func ApplyDraining(ctx context.Context, dir *os.File, rd *sendstream.Reader, o Options, now func() bool) error {
	var c sendstream.Command
	if err := rd.Next(&c); err != nil {
		return err
	}
	id := identityOf(&c)
	root, err := begin(ctx, dir, o, id.Parent)
	if err != nil {
		return err
	}
	defer release(root)
	a := newApplier(root, o.Parent, id, rd.Charge)
	defer a.close()
	for ctx.Err() == nil {
		err := rd.Next(&c)
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil && now() {
			err = a.drain()
		}
		if err == nil {
			err = a.apply(&c)
		}
		if err != nil {
			return err
		}
	}
	return errors.Join(ctx.Err(), a.drain())
}

// CloneWithSectors applies a clone within root as if its file system had the given sector size. It returns
// the number of bytes that were copied.
func CloneWithSectors(root *os.File, sector uint64, c *sendstream.Command) (copied uint64, err error) {
	a := newApplier(root, nil, Identity{}, func(n uint64) error {
		copied += n
		return nil
	})
	defer a.close()
	a.sector = sector
	err = errors.Join(a.apply(c), a.drain())
	return copied, err
}
