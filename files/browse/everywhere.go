package browse

import (
	"context"
	"slices"
	"sync"

	"btrmesh/btrfs/snapshot/model"
	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
	"btrmesh/internal/seq"
	"btrmesh/internal/shell"
	"btrmesh/internal/stall"
)

// A question to all shares is answered for each subvolume by itself. A first round asks only the pools of this appliance,
// and may stop at their newest snapshots. If that leaves anything out, a second round asks for everything.

// maxSharesAtOnce limits the shares in each round. A member serves 16 requests at a time.
const maxSharesAtOnce = 4

// shareQuestion is put to each share.
type shareQuestion struct {
	// ask completes the answer for a history that has snapshots.
	ask func(context.Context, *history, *fileapi.FoundFiles) error
	// newestFirst limits the snapshots of the first round, unless it is 0.
	newestFirst int
}

// survey is a question to several shares.
type survey struct {
	shareQuestion
	browser *Browser
	answers chan fileapi.FoundFiles

	nearSlots, farSlots chan struct{}
}

// askShares calls send with each answer as it arrives, and at least once.
func (b *Browser) askShares(ctx context.Context, shares []Share, q shareQuestion, send func(fileapi.FoundFiles) error) error {
	if len(shares) == 0 {
		return send(fileapi.FoundFiles{Entries: []fileapi.FileEntry{}})
	}
	s := survey{
		shareQuestion: q, browser: b, answers: make(chan fileapi.FoundFiles, 2*len(shares)),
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
		var answer fileapi.FoundFiles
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
	answer, gaps := s.round(hurried, share, true)
	if answer.Partial || stall.IsProvisional(hurried) {
		answer.Partial = true
		answer.Problem = ""
		s.answers <- answer
		answer, gaps = s.round(ctx, share, false)
	}
	for _, gap := range gaps {
		problem.NoteSilence(ctx, gap)
	}
	s.answers <- answer
}

// round asks a share, and also returns the gaps in the answer.
func (s *survey) round(ctx context.Context, share Share, isFirst bool) (fileapi.FoundFiles, []problem.Silence) {
	slots := s.farSlots
	if isFirst {
		slots = s.nearSlots
	}
	answer := fileapi.FoundFiles{
		Share: shell.EscapePath(share.Name), Address: shell.EscapePath(share.Addresses[0]), LiveDir: shell.EscapePath(share.Dir),
		Entries: []fileapi.FileEntry{},
	}
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-ctx.Done():
		return answer, nil
	}
	ctx, gaps := problem.WithSilences(ctx)
	l := newLibrary(ctx, s.browser)
	l.list = func(of Share) []listing {
		locations := of.Locations(ctx)
		if isFirst && slices.ContainsFunc(locations, isFar) {
			locations = slices.DeleteFunc(locations, isFar)
			answer.Partial = true
		}
		hasNothing := func(one listing) bool { return one.Err != nil && !one.mayHideSnapshots() }
		return slices.DeleteFunc(listAll(ctx, locations), hasNothing)
	}
	h := newHistory(l, share, ".")
	h.order(h.include(l.shelfOf(share), "."))
	if isFirst && s.newestFirst > 0 && len(h.snapshots) > s.newestFirst {
		h.snapshots = h.snapshots[:s.newestFirst]
		answer.Partial = true
	}
	if len(h.snapshots) > 0 {
		answer.ShareDeleted = h.isShareDeleted()
		if err := s.ask(ctx, h, &answer); err != nil {
			answer.Problem = problem.AsError(err).Msg
		}
	}
	h.needAll()
	h.noteGaps(ctx)
	return answer, gaps()
}

// isShareDeleted reports whether the share of h is missing from a pool that can be read.
func (h *history) isShareDeleted() bool {
	isPoolReadable := slices.ContainsFunc(h.holders, func(at *holder) bool { return at.Takes && at.Err == nil })
	return isPoolReadable && h.share.Dir == "" && h.browser.placesOf(h.share, ".", true)[0].share.Dir == ""
}

func isFar(at Location) bool { return at.Remote || model.IsVault(at.Pool) }

// distinctShares returns shares that together have every snapshot once.
func (b *Browser) distinctShares() []Share {
	return seq.Filter(b.Shares, func(s Share) bool { return !s.IsRedundant })
}
