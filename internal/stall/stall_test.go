package stall

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestDo_GivesUpOnlyIfTheProbeHangs(t *testing.T) {
	cancelled := func(ctx context.Context) context.Context {
		ctx, cancel := context.WithCancel(ctx)
		cancel()
		return ctx
	}
	for name, c := range map[string]struct {
		mode        func(context.Context) context.Context
		hang, limit time.Duration
		want        error
	}{
		"long call":            {Hurry, 0, time.Minute, nil},
		"long, cancelled call": {cancelled, 0, time.Minute, nil},
		"spin-up":              {Patient, 20 * time.Second, time.Minute, nil},
		"spin-up in a hurry":   {Hurry, 20 * time.Second, Brief, ErrLate},
		"hang":                 {Patient, time.Minute, Limit + Brief, ErrSilent},
		"cancelled hang":       {cancelled, time.Minute, Brief, context.Canceled},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				m := NewMounts(func(string) { time.Sleep(c.hang - time.Since(start)) }).At("/mnt")
				err := m.Run(c.mode(t.Context()), func() error {
					time.Sleep(time.Minute)
					return nil
				})
				if took := time.Since(start); !errors.Is(err, c.want) || took > c.limit {
					t.Errorf("got %v after %s, want %v within %s", err, took, c.want, c.limit)
				}
				time.Sleep(time.Minute)
				if err := m.Check(t.Context()); err != nil {
					t.Errorf("the mount has not returned: %v", err)
				}
			})
		})
	}
}
