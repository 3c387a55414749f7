package transfer

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

func TestSource_GivesUpOnTCPOnlyIfNoConnectionOpens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		errRefused := errors.New("refused")
		ctx, fail := context.WithCancelCause(t.Context())
		defer fail(nil)
		dial := func(context.Context, Kind) (Conn, error) { return nil, errRefused }
		s, err := Follow(ctx, NewFeed(slog.New(slog.DiscardHandler)), Config{Dial: dial, Fail: fail, Wish: TCP})
		if err != nil {
			t.Fatal(err)
		}

		for range 10 {
			s.leave(s.join(idle{on: TCP}), true)
			time.Sleep(minRedialDelay / 2)
		}
		if err := context.Cause(ctx); err != nil {
			t.Fatalf("the run ended although connections opened between the failed dials: %v", err)
		}

		s.Wait()
		if err := context.Cause(ctx); !errors.Is(err, errRefused) {
			t.Errorf("the run ended with %v, want the error of the dial", err)
		}
	})
}
