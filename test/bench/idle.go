package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/daemon"
)

// The work of each member, which is the same at every size of the mesh.
const (
	idleShares    = 3
	idleCopies    = 2
	idleFileBytes = 256 << 10 // enough to change the free space, by which policies spread the copies
)

// maxMembers is the number of loopback addresses.
const maxMembers = 250

// defaultSettle outlasts the reports about first copies.
const defaultSettle = 3 * time.Minute

// idleOptions are the flags of the idle benchmark.
type idleOptions struct {
	members []int
	dead    float64 // fraction of the members
	window  time.Duration
	settle  time.Duration
}

func (o *idleOptions) register(f *flag.FlagSet) {
	o.members = []int{3, 30}
	f.Func("members", "measure meshes of these `SIZES` side by side (default 3,30)", func(list string) error {
		o.members = nil
		for text := range strings.SplitSeq(list, ",") {
			size, err := strconv.Atoi(text)
			if err != nil || size <= idleCopies || size > maxMembers {
				return fmt.Errorf("a size must be from %d to %d", idleCopies+1, maxMembers)
			}
			o.members = append(o.members, size)
		}
		return nil
	})
	f.Float64Var(&o.dead, "dead", 1.0/3, "measure again after killing the fraction `F` of the members; 0 omits that")
	f.DurationVar(&o.window, "window", time.Minute, "length of one measurement; use whole minutes, since shares are checked every minute")
	f.DurationVar(&o.settle, "settle", defaultSettle, "pause between the last new copy and the first measurement")
}

// idleCost is the use of resources by one living member.
type idleCost struct {
	bytesPerSecond float64 // IP bytes sent
	cpuPerMinute   float64 // milliseconds
}

// idleBench measures meshes of several sizes during the same windows.
type idleBench struct {
	options
	fleets   []*fleet
	out      *table
	progress *table
	began    time.Time
	base     idleCost // of the first mesh with all members alive
}

func benchIdle(ctx context.Context, o options, stdout, stderr io.Writer) (err error) {
	if o.idle.dead < 0 || o.idle.dead >= 0.5 || o.idle.window <= 0 {
		return errors.New("-dead must be at least 0 and below 0.5, and -window above 0")
	}
	site, err := newWorkspace(o.dir, float64(slices.Max(o.idle.members))/100)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, site.close()) }()
	program, err := daemon.Build(ctx)
	if err != nil {
		return err
	}
	b := &idleBench{options: o, out: &table{w: stdout}, progress: &table{w: stderr}, began: time.Now()}
	defer func() {
		for _, f := range b.fleets {
			err = errors.Join(err, f.close(ctx))
		}
	}()
	for i, size := range o.idle.members {
		f := new(fleet)
		b.fleets = append(b.fleets, f)
		if err := f.open(ctx, site, program, strconv.Itoa(i), size); err != nil {
			return err
		}
		b.note("%d members are paired", size)
		if err := f.replicateAll(ctx); err != nil {
			return err
		}
		b.note("%d members have their copies", size)
	}
	b.out.line("Per living member: median of %d windows of %v, and its ratio to the first row", o.runs, o.idle.window)
	b.out.line("%7s %5s %9s %6s %11s %6s %9s  %s", "MEMBERS", "DEAD", "BYTES/S", "RATIO", "CPU MS/MIN", "RATIO", "PEAK MIB", "STATUS")
	if err := b.measure(ctx); err != nil || o.idle.dead == 0 {
		return err
	}
	if err := b.killSome(ctx); err != nil {
		return err
	}
	return b.measure(ctx)
}

func (b *idleBench) note(format string, args ...any) {
	b.progress.line("%4.0f s: %s", time.Since(b.began).Seconds(), fmt.Sprintf(format, args...))
}

// replicateAll gives each member its shares and policy, in turn, so that it sees the space that the others have used.
func (f *fleet) replicateAll(ctx context.Context) error {
	for i := range f.members {
		if err := f.addShares(i, idleShares, idleFileBytes); err != nil {
			return err
		}
	}
	for i, a := range f.members {
		if err := f.trustNext(ctx, i); err != nil {
			return err
		}
		err := a.run(ctx, "policy", "add", "all", "--all", "--copies", strconv.Itoa(idleCopies), "--every", "60", "--replace-after", "1m")
		if err != nil {
			return err
		}
		if err := f.awaitCopies(ctx, a, idleShares*idleCopies); err != nil {
			return err
		}
	}
	return nil
}

// killSome kills the members that joined last and waits until the others have replaced the lost copies.
func (b *idleBench) killSome(ctx context.Context) error {
	for _, f := range b.fleets {
		f.alive -= int(math.Round(b.idle.dead * float64(len(f.members))))
		for _, a := range f.members[f.alive:] {
			a.kill()
		}
		b.note("%d of %d members are killed", len(f.members)-f.alive, len(f.members))
	}
	const noticed = 45 * time.Second // and nothing is replaced yet
	if err := pause(ctx, noticed); err != nil {
		return err
	}
	for _, f := range b.fleets {
		status, err := control.Call(ctx, f.members[0].client, control.RouteStatus, control.StatusRequest{})
		if err != nil {
			return err
		}
		b.note("%d lost members give %d warnings", len(f.members)-f.alive, len(status.Value.Warnings))
	}
	for _, f := range b.fleets {
		for _, a := range f.members[:f.alive] {
			if err := f.awaitCopies(ctx, a, idleShares*min(idleCopies, f.alive-1)); err != nil {
				return err
			}
		}
	}
	b.note("the lost copies are replaced")
	return nil
}

// measure prints a row for each mesh.
func (b *idleBench) measure(ctx context.Context) error {
	if err := pause(ctx, b.idle.settle); err != nil {
		return err
	}
	traffic := make([][]float64, len(b.fleets))
	cpu := make([][]float64, len(b.fleets))
	for range b.runs {
		costs, err := b.sample(ctx)
		if err != nil {
			return err
		}
		b.note("bytes/s and CPU ms/min: %.0f", costs)
		for i, c := range costs {
			traffic[i] = append(traffic[i], c.bytesPerSecond)
			cpu[i] = append(cpu[i], c.cpuPerMinute)
		}
	}
	for i, f := range b.fleets {
		if err := b.row(ctx, f, idleCost{medianOf(traffic[i]), medianOf(cpu[i])}); err != nil {
			return err
		}
	}
	return b.out.err
}

// sample returns the cost in each mesh during one window.
func (b *idleBench) sample(ctx context.Context) ([]idleCost, error) {
	began := time.Now()
	before, err := b.counters(ctx)
	if err != nil {
		return nil, err
	}
	if err := pause(ctx, b.idle.window); err != nil {
		return nil, err
	}
	took := time.Since(began)
	after, err := b.counters(ctx)
	if err != nil {
		return nil, err
	}
	costs := make([]idleCost, len(b.fleets))
	for i, f := range b.fleets {
		costs[i] = idleCost{
			bytesPerSecond: float64(after[i].wire-before[i].wire) / took.Seconds() / float64(f.alive),
			cpuPerMinute:   1e3 * (after[i].processor - before[i].processor).Seconds() / took.Minutes() / float64(f.alive),
		}
	}
	return costs, nil
}

func (b *idleBench) counters(ctx context.Context) (all []usage, err error) {
	all = make([]usage, len(b.fleets))
	for i, f := range b.fleets {
		if all[i].wire, err = f.netns.sent(ctx, "lo"); err != nil {
			return nil, err
		}
		if all[i].processor, err = f.cpu(); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// row also asks the first member for its status, which shows that the quiet mesh still works.
func (b *idleBench) row(ctx context.Context, f *fleet, c idleCost) error {
	if b.base == (idleCost{}) {
		b.base = c
	}
	peak, err := peakMemory(f.members[f.alive-1].pid())
	if err != nil {
		return err
	}
	asked := time.Now()
	status, err := control.Call(ctx, f.members[0].client, control.RouteStatus, control.StatusRequest{})
	if err != nil {
		return err
	}
	b.out.line("%7d %5d %9.0f %6.2f %11.0f %6.2f %9d  %s (%.1f s)", len(f.members), len(f.members)-f.alive,
		c.bytesPerSecond, c.bytesPerSecond/b.base.bytesPerSecond, c.cpuPerMinute, c.cpuPerMinute/b.base.cpuPerMinute,
		peak>>20, status.Value.Verdict.Text, time.Since(asked).Seconds())
	return nil
}

func medianOf(values []float64) float64 {
	values = slices.Sorted(slices.Values(values))
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}
