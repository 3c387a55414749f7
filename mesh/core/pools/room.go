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
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/stream/wire"
)

// No run may use the last 5% of a pool, or 10 GiB if that is less.
const (
	reservePercent = 5
	maxReserve     = 10 << 30
)

// Reserve returns the number of bytes that runs must leave free.
func Reserve(s btrfs.Space) uint64 { return min(s.Total/100*reservePercent, maxReserve) }

// SizeFor returns the size of a pool that has room for its present data, for further bytes and for its reserve.
func SizeFor(s btrfs.Space, bytes int64) uint64 {
	const usablePercent = 100 - reservePercent
	data := s.Total - min(s.Free, s.Total) + uint64(max(bytes, 0))
	return min((data/usablePercent+1)*100, data+maxReserve)
}

// Room describes the space available to a run, in bytes.
type Room struct {
	Space btrfs.Space
	Quota uint64 // of the grant; 0: none
	Used  uint64 // quota used by committed snapshots
	All   uint64 // used by the committed snapshots of all sources; 0 if none or unknown
	Here  int64  // already received by an earlier attempt at this stream
}

// Refuse returns nil when a stream of the estimated size fits into the pool above
// its reserve and into the grant's quota, else the refusal.
func (r Room) Refuse(estimate int64) *wire.Refusal {
	need := uint64(max(estimate, 0))
	if r.Quota > 0 && (r.Used > r.Quota || need > r.Quota-r.Used) {
		return NewRefusal(wire.QuotaExceeded, "", map[string]phrase.Text{
			"used": phrase.Used(r.Used, r.Quota), "need": phrase.Size(need), "enough": phrase.Of(wholeUnits(r.Used + need)),
		})
	}
	if rest := uint64(max(estimate-max(r.Here, 0), 0)); rest > r.free() {
		figures := map[string]phrase.Text{
			"free": phrase.Size(r.Space.Free), "need": phrase.Size(rest), "reserve": phrase.Size(Reserve(r.Space)),
		}
		if r.All > 0 {
			figures["replicas"] = phrase.Size(r.All)
			figures["own"] = phrase.Size(r.Used)
		}
		return NewRefusal(wire.NoSpace, "", figures)
	}
	return nil
}

// NewRefusal returns a refusal that also has the exact values of the sizes in its text and its figures. Both may be empty.
func NewRefusal(code wire.RefusalCode, text phrase.Text, figures map[string]phrase.Text) *wire.Refusal {
	all := []phrase.Text{text}
	args := map[string]string{}
	for name, figure := range figures {
		args[name] = figure.String()
		all = append(all, figure)
	}
	args[problem.ArgSizes] = phrase.Sizes(all...)
	return &wire.Refusal{Code: code, Text: text.String(), Args: args}
}

// wholeUnits writes n bytes as a SIZE that is enough: whole TiB, or GiB up to one TiB.
func wholeUnits(n uint64) string {
	const gib, tib = 1 << 30, 1 << 40
	if n > tib {
		return fmt.Sprintf("%dT", (n+tib-1)/tib)
	}
	return fmt.Sprintf("%dG", (n+gib-1)/gib)
}

// free returns the free space above the reserve.
func (r Room) free() uint64 { return r.Space.Free - min(Reserve(r.Space), r.Space.Free) }

// granted returns the remaining quota, counting partly received data as used.
func (r Room) granted() uint64 {
	if r.Quota == 0 {
		return math.MaxUint64
	}
	return r.Quota - min(r.Quota, r.Used+uint64(max(r.Here, 0)))
}

// Most returns the number of bytes that the rest of a stream may use, at least 1. It ignores the
// source's estimate, which a valid stream can exceed when the kernel sends an extent instead of
// cloning it. A low estimate cannot bypass the quota or the reserve.
func (r Room) Most() int64 {
	return int64(min(max(r.free(), 1), max(r.granted(), 1), math.MaxInt64))
}

// spaceCheckInterval is the interval between free space checks during a receive.
const spaceCheckInterval = 100 * time.Millisecond

// errReserve reports that free space fell below the reserve, possibly because of other writers.
var errReserve = fmt.Errorf("nothing is left above the reserve: %w", sendstream.ErrTooMuch)

// Receive wraps Replicas.Receive and fails with sendstream.ErrTooMuch once free space falls below
// the reserve for any reason. Other runs wait until the failed run has freed its data before they
// check again.
func (p *Pool) Receive(ctx context.Context, s receive.Spec, r io.Reader) (receive.Received, error) {
	isOver := false
	check := func() error {
		select {
		case p.spaceLock <- struct{}{}:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		space, err := p.Space()
		if isOver = err == nil && space.Free < Reserve(space); isOver {
			return errReserve
		}
		<-p.spaceLock
		return err
	}
	defer func() {
		if isOver {
			<-p.spaceLock
		}
	}()
	return p.Replicas.Receive(ctx, s, &checkingReader{Reader: r, check: check, last: time.Now()})
}

// checkingReader is a reader that calls check periodically and fails if it does.
type checkingReader struct {
	io.Reader
	check func() error
	last  time.Time
}

func (w *checkingReader) Read(b []byte) (int, error) {
	if time.Since(w.last) >= spaceCheckInterval {
		if err := w.check(); err != nil {
			return 0, err
		}
		w.last = time.Now()
	}
	return w.Reader.Read(b)
}

// Exceeded returns the refusal for a stream that ended with err after exceeding the quota or the
// free space.
func (r Room) Exceeded(err error) *wire.Refusal {
	if r.granted() < r.free() && !errors.Is(err, errReserve) {
		const overQuota = "%s of %s granted were used; this run exceeded the remainder. The partial data is discarded"
		return NewRefusal(wire.QuotaExceeded, phrase.Sprintf(overQuota, phrase.Size(r.Used), phrase.Size(r.Quota)), nil)
	}
	const usedUp = "%s were free when the run began and the reserve is %s; " +
		"this run and other writers used up the available space. The partial data is discarded"
	return NewRefusal(wire.NoSpace, phrase.Sprintf(usedUp, phrase.Size(r.Space.Free), phrase.Size(Reserve(r.Space))), nil)
}

// Stock is a replica with its bins.
type Stock struct {
	receive.Replica
	Bins []receive.Bin
}

// Stocks lists the replicas with their bins. Like Replicas, it returns the readable ones beside any error.
func (p *Pool) Stocks(ctx context.Context) ([]Stock, error) {
	replicas, err := p.Replicas.Replicas(ctx)
	stocks := make([]Stock, len(replicas))
	for i, r := range replicas {
		bins, failure := p.Bins(ctx, r)
		stocks[i] = Stock{r, bins}
		err = errors.Join(err, failure)
	}
	return stocks, err
}

// UsedBy sums the usage of the replicas of a source, or of all replicas if source is empty.
func UsedBy(stocks []Stock, source string) uint64 {
	var sum uint64
	for _, s := range stocks {
		if source == "" || s.Source == source {
			sum += uint64(s.UsageWith(s.Bins))
		}
	}
	return sum
}
