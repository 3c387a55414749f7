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
