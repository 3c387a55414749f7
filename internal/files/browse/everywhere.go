package browse

import (
	"context"
	"slices"
	"sync"

	"btrmesh/internal/snapshot/model"
	"btrmesh/internal/support/seq"
	"btrmesh/internal/support/stall"
	"btrmesh/mesh/control"
)

// A question to all shares is answered for each subvolume by itself. The pools of this appliance answer first. If there are
// other places, or a pool was slow, a second round asks them all.

// maxSharesAtOnce limits the shares in each round. A member serves 16 requests at a time.
const maxSharesAtOnce = 4

// shareQuestion returns the entries for a history that has snapshots, and whether it has left out others.
type shareQuestion func(context.Context, *history) (entries []control.FileEntry, hasMore bool, _ error)

// survey is a question to several shares.
type survey struct {
	browser *Browser
	ask     shareQuestion
	answers chan control.FoundFiles

	nearSlots, farSlots chan struct{}
}

// askShares calls send with each answer as it arrives, and at least once.
func (b *Browser) askShares(ctx context.Context, shares []Share, ask shareQuestion, send func(control.FoundFiles) error) error {
	if len(shares) == 0 {
		return send(control.FoundFiles{Entries: []control.FileEntry{}})
	}
	s := survey{
		browser: b, ask: ask, answers: make(chan control.FoundFiles, 2*len(shares)),
		nearSlots: make(chan struct{}, maxSharesAtOnce), farSlots: make(chan struct{}, maxSharesAtOnce),
	}
	ctx, cancel := context.WithCancel(ctx)
	var all sync.WaitGroup
	defer all.Wait()
	defer cancel()
	hurried := stall.Hurry(ctx)
	for _, share := range shares {
		all.Go(func() { s.run(ctx, hurried, share) })
	}
	for pending := len(shares); pending > 0; {
		var answer control.FoundFiles
		select {
		case answer = <-s.answers:
		case <-ctx.Done():
		}
		if err := context.Cause(ctx); err != nil {
			return err
		}
		if !answer.Partial {
			pending--
		}
		answer.Pending = pending
		if err := send(answer); err != nil {
			return err
		}
	}
	return nil
}

func (s *survey) run(ctx, hurried context.Context, share Share) {
	isFar := func(at Location) bool { return at.Remote || model.IsVault(at.Pool) }
	hasFar := false
	near, gaps := s.round(hurried, share, s.nearSlots, func(at Location) bool {
		hasFar = hasFar || isFar(at)
		return !isFar(at)
	})
	answer := near
	if hasFar || stall.IsProvisional(hurried) {
		near.Partial = true
		near.Problem = ""
		if len(near.Entries) > 0 {
			s.answers <- near
		}
		answer, gaps = s.round(ctx, share, s.farSlots, func(Location) bool { return true })
	}
	for _, gap := range gaps {
		control.NoteSilence(ctx, gap)
	}
	s.answers <- answer
}

// round asks the wanted locations of a share, and also returns the gaps in the answer.
func (s *survey) round(ctx context.Context, share Share, slots chan struct{}, wanted func(Location) bool) (control.FoundFiles, []control.Silence) {
	answer := control.FoundFiles{
		Share: control.EscapePath(share.Name), Address: control.EscapePath(share.Addresses[0]), LiveDir: control.EscapePath(share.Dir),
		Entries: []control.FileEntry{},
	}
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-ctx.Done():
		return answer, nil
	}
	ctx, gaps := control.WithSilences(ctx)
	l := newLibrary(ctx, s.browser)
	l.list = func(of Share) []listing {
		hasNothing := func(one listing) bool { return one.Err != nil && !one.mayHideSnapshots() }
		return slices.DeleteFunc(listAll(ctx, seq.Filter(of.Locations(ctx), wanted)), hasNothing)
	}
	h := newHistory(l, share, ".")
	h.order(h.include(l.shelfOf(share), "."))
	if len(h.snapshots) > 0 {
		entries, hasMore, err := s.ask(ctx, h)
		if err != nil {
			answer.Problem = control.AsError(err).Msg
		}
		answer.Entries = append(answer.Entries, entries...)
		answer.More = hasMore
	}
	h.needAll()
	h.noteGaps(ctx)
	return answer, gaps()
}

// distinctShares returns shares that together have every snapshot once.
func (b *Browser) distinctShares() []Share {
	return seq.Filter(b.Shares, func(s Share) bool { return !s.IsRedundant })
}
