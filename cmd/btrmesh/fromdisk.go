package main

import (
	"bytes"
	"context"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/browse"
	"btrmesh/mesh/control"
)

func fromDiskFlag() cli.Flag {
	return flagFromDisk.define("read the replicas in the pool mounted at `PATH`, without a daemon")
}

// diskHandler answers a request as the daemon would, but from a disk.
type diskHandler[Req, Resp any] func(ctx context.Context, disk *browse.Disk, req Req, send func(Resp) error) error

// followOrRead passes the answers to a request to fn. They come from the daemon or, with --from-disk, from
// handler.
func followOrRead[Req, Resp any](
	s *session, r control.Route[Req, Resp], handler diskHandler[Req, Resp], req Req, fn func(control.Answer[Resp]) error,
) error {
	if !s.given(flagFromDisk) {
		return control.Follow(s.ctx, s.client, r, req, fn)
	}
	if s.text(flagFromDisk) == "" {
		return control.Usage("--from-disk is empty.")
	}
	ctx, silent := control.WithSilences(s.ctx)
	disk, err := browse.OpenDisk(ctx, s.text(flagFromDisk))
	if err != nil {
		return err
	}
	defer disk.Close() //nolint:errcheck // opened for reading
	err = handler(ctx, disk, req, func(value Resp) error {
		head := control.NewHead(r.Kind, "", time.Now())
		head.Silent, head.DryRun = silent(), s.dry.DryRun
		raw, err := control.Encode(head, value)
		if err != nil {
			return err
		}
		return fn(control.Answer[Resp]{Head: head, Value: value, Raw: bytes.TrimSpace(raw)})
	})
	if err != nil && ctx.Err() != nil {
		return control.Errorf(control.CodeInterrupted, "interrupted.")
	}
	return err
}

// callOrBrowse is like call, but with --from-disk it gets the answer from a method of the disk's browser.
func callOrBrowse[Req, Resp any](
	s *session, r control.Route[Req, Resp], method func(*browse.Browser, context.Context, Req) (Resp, error), req Req,
) (answer control.Answer[Resp], err error) {
	if !s.given(flagFromDisk) {
		return call(s, r, req)
	}
	handler := func(ctx context.Context, disk *browse.Disk, req Req, send func(Resp) error) error {
		resp, err := method(disk.Browser(time.Now()), ctx, req)
		if err != nil {
			return err
		}
		return send(resp)
	}
	err = followOrRead(s, r, handler, req, func(a control.Answer[Resp]) error {
		answer, s.now = a, a.Time
		return nil
	})
	return answer, err
}
