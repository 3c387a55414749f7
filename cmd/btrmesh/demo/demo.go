// Package demo shows btrmesh at work on one machine: three daemons on throw-away btrfs
// images are paired, replicate a share, and every copy is compared with it.
package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs"
	"btrmesh/mesh/control"
)

// Config says how to play a demo.
type Config struct {
	From  string                        // the directory to fill the share from; empty: some of the system's files
	Keep  string                        // the directory to work in and to leave; empty: one that is removed
	Once  bool                          // do not wait for Ctrl-C after the last step
	Out   io.Writer                     // the commands print here as well, on a terminal with their progress
	Paint func(sgr, text string) string // colours a text by an SGR parameter (ECMA-48)
	Units control.Units
}

// What a demo fails with; the exit code is 1 unless it is set.
const (
	codeFailed   = "demo_failed"
	codeNeeds    = "demo_needs" // root, btrfs, loop devices
	codeNoSpace  = "demo_no_space"
	codeBadPlace = "demo_bad_place"
)

// demo is one demonstration. Its story is told in story.go.
type demo struct {
	Config
	dir        string
	appliances []*appliance            // nas-a first, which holds the share
	died       context.CancelCauseFunc // ends the story when a daemon ends by itself
	began      time.Time
	changed    time.Time // when the share was changed last; zero: not yet
	compared   int       // digests found equal
	err        error     // the first of the story, which goes no further then
}

// Run plays a demo until its end or that of ctx. It needs root. Whatever happens,
// nothing stays mounted or running.
func Run(ctx context.Context, c Config) (err error) {
	if os.Geteuid() != 0 {
		e := control.Errorf(codeNeeds, "the demo needs root, since it mounts three file systems of its own.").Hint("sudo btrmesh demo")
		e.Exit = control.ExitNotAllowed
		return e
	}
	d := &demo{Config: c, began: time.Now()}
	if d.dir, err = makePlace(c.Keep); err != nil {
		return control.Errorf(codeBadPlace, "cannot prepare the demo directory: %v.", err).Hint("sudo btrmesh demo --keep DIR")
	}
	ctx, d.died = context.WithCancelCause(ctx)
	defer d.died(nil)
	defer func() { err = d.end(ctx, err) }()
	if err := cmp.Or(d.prepare(ctx), ctx.Err()); err != nil {
		return err
	}
	for _, a := range d.appliances {
		a.start(ctx, d.died)
	}
	return d.tell(ctx)
}

// makePlace makes the directory of a demo. One to keep must be new or empty, so that
// nothing there is mixed with what the demo makes.
func makePlace(keep string) (string, error) {
	if keep == "" {
		return os.MkdirTemp(cmp.Or(os.Getenv("TMPDIR"), "/var/tmp"), "btrmesh-demo-") // where large files may be
	}
	dir, err := filepath.Abs(keep)
	if err == nil {
		err = os.MkdirAll(dir, 0o700)
	}
	entries, readErr := os.ReadDir(dir)
	if len(entries) > 0 {
		err = fmt.Errorf("%s is not empty", dir)
	}
	return dir, cmp.Or(err, readErr)
}

// prepare makes the pools and fills the share: with a given directory in full, or with so
// much of one that every machine has as is read in a moment.
func (d *demo) prepare(ctx context.Context) error {
	dir, limit := d.From, int64(0)
	if dir == "" {
		dir, limit = "/usr/share", 256<<20
	}
	from, err := readTree(ctx, dir, limit)
	if err != nil {
		return control.Usage("cannot read the sample files: %v.", err)
	}
	const block, item = 4096, 2048 // what a path takes at most, metadata twice
	onDisk := from.bytes + int64(len(from.files))*(block+item)
	if err := d.checkFree(from, 3*(onDisk+256<<20)); err != nil {
		return err
	}
	size := max(4<<30, 2*onDisk+1<<30) &^ (1<<20 - 1) // sparse, with room for what a visitor adds
	for _, name := range []string{"nas-a", "nas-b", "nas-c"} {
		a, err := newAppliance(ctx, d.dir, name, size)
		if err != nil {
			return err
		}
		d.appliances = append(d.appliances, a)
	}
	d.say("Copying %s, %s, from %s into the share %s of nas-a ...",
		control.Count(int64(len(from.files)), "path"), d.Units.Size(from.bytes), from.dir, shareName)
	pool, err := os.Open(d.appliances[0].pool())
	if err != nil {
		return err
	}
	defer pool.Close() //nolint:errcheck // opened for reading
	if err := btrfs.CreateSubvolume(pool, shareName); err != nil {
		return err
	}
	if err := from.copyTo(ctx, d.appliances[0].share()); err != nil {
		return err
	}
	return btrfs.SyncFS(pool) // or the first run would be the one to wait for that
}

// checkFree refuses a directory that the images do not fit into.
func (d *demo) checkFree(from tree, need int64) error {
	var st unix.Statfs_t
	if err := unix.Statfs(d.dir, &st); err != nil {
		return &os.PathError{Op: "statfs", Path: d.dir, Err: err}
	}
	free := int64(st.Bavail) * st.Bsize
	if free >= need {
		return nil
	}
	return control.Errorf(codeNoSpace, "%s has %s free, and three copies of %s need ~%s.", d.dir, d.Units.Size(free), from.dir, d.Units.Size(need)).
		Fact("choose a smaller directory with --from DIR, or a larger disk with --keep DIR or TMPDIR")
}

// end stops the daemons, unmounts the pools and, unless they are to be kept, removes all
// files. It returns what an operator is told of err, or of what is behind it: a daemon died,
// or somebody interrupted.
func (d *demo) end(ctx context.Context, err error) error {
	if died, ok := errors.AsType[*control.Error](context.Cause(ctx)); ok {
		err = died
	} else if err != nil && ctx.Err() != nil {
		err = control.Errorf(control.CodeInterrupted, "interrupted.")
	}
	var ended, left error
	for _, a := range d.appliances {
		ended = errors.Join(ended, a.stop())
	}
	for _, a := range d.appliances {
		left = errors.Join(left, a.mounted.Close())
	}
	if left != nil {
		left = fmt.Errorf("%w; once nothing uses it: sudo rm -r %s", left, d.dir)
	} else if d.Keep == "" {
		left = os.RemoveAll(d.dir)
	}
	left = errors.Join(ended, left)
	first := cmp.Or(err, left)
	if first == nil {
		return nil
	}
	e, ok := errors.AsType[*control.Error](first)
	if !ok {
		e = control.Errorf(codeFailed, "the demo failed: %v.", first).Fact("use --keep to preserve the daemon logs").Hint("sudo btrmesh demo --keep DIR")
	}
	if err != nil && left != nil {
		e = e.Fact("cleanup also failed: %v", left)
	}
	return e
}
