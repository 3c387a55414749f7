// Package demo demonstrates btrmesh on one machine. It pairs three daemons on temporary btrfs images,
// replicates a share, rolls back an attack, fails over and back, recovers from a vault, and
// compares every copy with the original.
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
	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
)

// Config configures a demo.
type Config struct {
	From  string                        // source of the sample files; empty: part of /usr/share
	Keep  string                        // working directory to keep; empty: a temporary one
	Once  bool                          // do not wait for Ctrl-C after the last step
	Out   io.Writer                     // receives the narration and the output of commands
	Paint func(sgr, text string) string // colours a text by an SGR parameter (ECMA-48)
	Units quantity.Units
}

// Error codes of the demo. Their exit code defaults to 1.
const (
	codeFailed   = "demo_failed"
	codeNeeds    = "demo_needs" // root, btrfs, loop devices
	codeNoSpace  = "demo_no_space"
	codeBadPlace = "demo_bad_place"
)

// demo is the state of a running demo. Its steps are in steps.go.
type demo struct {
	Config
	dir        string
	appliances []*appliance            // nas-a first, which holds the share
	spare      *appliance              // runs only to recover from the vault
	died       context.CancelCauseFunc // aborts the demo when a daemon exits unexpectedly
	began      time.Time
	healthy    string // digest of the share before the attack
	compared   int    // digests found equal
	err        error  // first error, which stops the demo
}

// Run runs the demo until it finishes or ctx is done. It requires root. It stops its daemons and unmounts its
// images before it returns, even after an error.
func Run(ctx context.Context, c Config) (err error) {
	if os.Geteuid() != 0 {
		e := problem.Errorf(codeNeeds,
			"the demo needs root, since it mounts file systems of its own.").Hint(hint.Demo)
		e.Exit = problem.ExitNotAllowed
		return e
	}
	d := &demo{Config: c, began: time.Now()}
	if d.dir, err = makeWorkDir(c.Keep); err != nil {
		return problem.Errorf(codeBadPlace, "cannot prepare the demo directory: %v.", err).Hint(hint.Demo.WithBlank("--keep", "DIR"))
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
	return d.runSteps(ctx)
}

// makeWorkDir creates the working directory. If keep is set, it must be new or empty, so that the demo's files
// are not mixed with the user's.
func makeWorkDir(keep string) (string, error) {
	if keep == "" {
		return os.MkdirTemp(cmp.Or(os.Getenv("TMPDIR"), "/var/tmp"), "btrmesh-demo-") // /tmp may be too small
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

// createAppliances creates the three members and the spare, each with a pool of size bytes.
func (d *demo) createAppliances(ctx context.Context, size int64) error {
	members := []string{"nas-a", "nas-b", "nas-c"}
	addresses, err := freeAddresses(ctx, randomPort(), len(members)+1)
	if err != nil {
		return err
	}
	for i, name := range members {
		a, err := newAppliance(d.dir, name, addresses[i], size)
		if err != nil {
			return err
		}
		d.appliances = append(d.appliances, a)
	}
	d.spare, err = newAppliance(d.dir, "nas-d", addresses[len(members)], size)
	return err
}

// prepare creates the pools and fills the share with all of d.From, or with a sample of /usr/share.
func (d *demo) prepare(ctx context.Context) error {
	dir, limit := d.From, int64(0)
	if dir == "" {
		dir, limit = "/usr/share", 256<<20
	}
	from, err := readTree(ctx, dir, limit)
	if err != nil {
		return problem.Usage("cannot read the sample files: %v.", err)
	}
	const block, item = 4096, 2048 // worst-case overhead per path, with duplicated metadata
	onDisk := from.bytes + int64(len(from.files))*(block+item)
	if err := d.checkFree(from, 5*(onDisk+256<<20)); err != nil {
		return err
	}
	size := max(4<<30, 2*onDisk+1<<30) &^ (1<<20 - 1) // sparse, with room for the user's own files
	if err := d.createAppliances(ctx, size); err != nil {
		return err
	}
	d.say("Copying %s, %s, from %s into the share %s of nas-a ...",
		quantity.Count(int64(len(from.files)), "path"), d.Units.Size(from.bytes), from.dir, shareName)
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
	if err := addNested(d.appliances[0].share()); err != nil {
		return err
	}
	return btrfs.SyncFS(pool) // keep the flush out of the first run's timing
}

// addNested creates a subvolume with one file inside a share.
func addNested(share string) error {
	dir, err := os.Open(share)
	if err != nil {
		return err
	}
	defer dir.Close() //nolint:errcheck // opened for reading
	if err := btrfs.CreateSubvolume(dir, nestedName); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(share, nestedName, "first.txt"), []byte("This file is in a nested subvolume.\n"), 0o644)
}

// checkFree returns an error if the working directory has less than need bytes free.
func (d *demo) checkFree(from tree, need int64) error {
	var st unix.Statfs_t
	if err := unix.Statfs(d.dir, &st); err != nil {
		return &os.PathError{Op: "statfs", Path: d.dir, Err: err}
	}
	free := int64(st.Bavail) * st.Bsize
	if free >= need {
		return nil
	}
	return problem.Errorf(codeNoSpace, "%s has %s free, and five copies of %s need ~%s.", d.dir, d.Units.Size(free),
		from.dir, d.Units.Size(need)).
		Fact("choose a smaller directory with --from DIR, or a larger disk with --keep DIR or TMPDIR")
}

// end stops the daemons, unmounts the pools and removes the files unless Keep is set. It returns the error to
// show the user. A crashed daemon or an interrupt takes precedence over err, which it probably caused.
func (d *demo) end(ctx context.Context, err error) error {
	if died, ok := errors.AsType[*problem.Error](context.Cause(ctx)); ok {
		err = died
	} else if err != nil && ctx.Err() != nil {
		err = problem.Errorf(problem.CodeInterrupted, "interrupted.")
	}
	all := d.appliances
	if d.spare != nil {
		all = append(all, d.spare)
	}
	var ended, left error
	for _, a := range all {
		ended = errors.Join(ended, a.stop())
	}
	for _, a := range all {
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
	e, ok := errors.AsType[*problem.Error](first)
	if !ok {
		e = problem.Errorf(codeFailed, "the demo failed: %v.",
			first).Fact("use --keep to preserve the daemon logs").Hint(hint.Demo.WithBlank("--keep", "DIR"))
	}
	if err != nil && left != nil {
		e = e.Fact("cleanup also failed: %v", left)
	}
	return e
}
