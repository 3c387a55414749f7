package pools

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"btrmesh/btrfs"
	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/sendstream"
	"btrmesh/mesh/control"
	"btrmesh/stream/wire"
)

// ReservePercent is the part of a pool that no run may use.
const ReservePercent = 5

func Reserve(s btrfs.Space) uint64 { return s.Total / 100 * ReservePercent }

// Room is what a pool has for a run. All in bytes.
type Room struct {
	Space btrfs.Space
	Quota uint64 // of the grant; 0: none
	Used  uint64 // of it, by what is committed
	All   uint64 // of the pool, by what is committed of all sources; 0: none, or not known
	Here  int64  // of the run's stream that an earlier attempt left on the pool
}

// Refuse returns nil when a stream of the estimated size fits into the pool above
// its reserve and into the grant's quota, else the refusal.
func (r Room) Refuse(estimate int64) *wire.Refusal {
	need := uint64(max(estimate, 0))
	if r.Quota > 0 && (r.Used > r.Quota || need > r.Quota-r.Used) {
		return &wire.Refusal{
			Code: wire.QuotaExceeded,
			Args: map[string]string{"used": control.IEC.Used(int64(r.Used), int64(r.Quota)), "need": control.Size(need), "enough": wholeUnits(r.Used + need)},
		}
	}
	if rest := uint64(max(estimate-max(r.Here, 0), 0)); rest > r.free() {
		no := &wire.Refusal{
			Code: wire.NoSpace,
			Args: map[string]string{"free": control.Size(r.Space.Free), "need": control.Size(rest), "reserve": fmt.Sprintf("%d%%", ReservePercent)},
		}
		if r.All > 0 {
			no.Args["replicas"], no.Args["own"] = control.Size(r.All), control.Size(r.Used)
		}
		return no
	}
	return nil
}

// wholeUnits writes n bytes as a SIZE that is enough: whole TiB, or GiB up to one TiB.
func wholeUnits(n uint64) string {
	const gib, tib = 1 << 30, 1 << 40
	if n > tib {
		return fmt.Sprintf("%dT", (n+tib-1)/tib)
	}
	return fmt.Sprintf("%dG", (n+gib-1)/gib)
}

// free is what lies above the reserve.
func (r Room) free() uint64 { return r.Space.Free - min(Reserve(r.Space), r.Space.Free) }

// granted is what is left of the quota, less what is here already.
func (r Room) granted() uint64 {
	if r.Quota == 0 {
		return math.MaxUint64
	}
	return r.Quota - min(r.Quota, r.Used+uint64(max(r.Here, 0)))
}

// Most bounds what the rest of a stream may take, at least 1: what fits. What the
// source announced does not bound it, for an honest stream may be longer: no tree
// tells how often the kernel gives up to clone an extent. Who announces too little
// gains nothing, for quota and reserve hold all the same.
func (r Room) Most() int64 {
	return int64(min(max(r.free(), 1), max(r.granted(), 1), math.MaxInt64))
}

// lookEvery is how often a run that receives looks at the room there is.
const lookEvery = 100 * time.Millisecond

// errReserve: others may have taken the room that a run would have had.
var errReserve = fmt.Errorf("nothing is left above the reserve: %w", sendstream.ErrTooMuch)

// Receive is that of the replicas. It also gives sendstream.ErrTooMuch as soon as the pool has
// nothing above its reserve any more, whoever took it. The other runs wait until this one has
// given back its part, and then look again.
func (p *Pool) Receive(ctx context.Context, s receive.Spec, r io.Reader) (receive.Received, error) {
	isOver := false
	look := func() error {
		select {
		case p.looking <- struct{}{}:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		space, err := p.Space()
		if isOver = err == nil && space.Free < Reserve(space); isOver {
			return errReserve
		}
		<-p.looking
		return err
	}
	defer func() {
		if isOver {
			<-p.looking
		}
	}()
	return p.Replicas.Receive(ctx, s, &watched{Reader: r, look: look, last: time.Now()})
}

// watched is a stream that ends when look fails.
type watched struct {
	io.Reader
	look func() error
	last time.Time
}

func (w *watched) Read(b []byte) (int, error) {
	if time.Since(w.last) >= lookEvery {
		if err := w.look(); err != nil {
			return 0, err
		}
		w.last = time.Now()
	}
	return w.Reader.Read(b)
}

// Exceeded is the refusal of a stream that turned out to take more than there was, of the
// quota or else of the pool; err is how it ended.
func (r Room) Exceeded(err error) *wire.Refusal {
	if r.granted() < r.free() && !errors.Is(err, errReserve) {
		return &wire.Refusal{
			Code: wire.QuotaExceeded,
			Text: fmt.Sprintf("%s of %s granted were used; this run brought more than the rest. What was received is removed again", control.Size(r.Used), control.Size(r.Quota)),
		}
	}
	return &wire.Refusal{
		Code: wire.NoSpace,
		Text: fmt.Sprintf("%s were free when the run began and the reserve is %d%%; what it brought, and others wrote, was more. What was received is removed again", control.Size(r.Space.Free), ReservePercent),
	}
}

// UsedBy sums [receive.Replica.Usage] over the replicas of a source, or over all
// replicas if source is empty.
func UsedBy(replicas []receive.Replica, source string) uint64 {
	var sum uint64
	for _, r := range replicas {
		if source == "" || r.Source == source {
			sum += uint64(r.Usage())
		}
	}
	return sum
}
