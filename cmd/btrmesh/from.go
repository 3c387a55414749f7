package main

import (
	"bytes"
	"context"
	"time"

	"btrmesh/files/browse"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

// diskHandler answers a request as the daemon would, but from a disk or a vault.
type diskHandler[Req, Resp any] func(ctx context.Context, backup *browse.Backup, req Req, send func(Resp) error) error

// followOrRead passes the answers to a request to fn. They come from the daemon or, with --from, from
// handler.
func followOrRead[Req, Resp any](
	s *session, r control.Route[Req, Resp], handler diskHandler[Req, Resp], req Req, fn func(control.Answer[Resp]) error,
) error {
	if !s.readsBackup() {
		return control.Follow(s.ctx, s.client, r, req, func(a control.Answer[Resp]) error {
			s.answeredBy(a.Head)
			return fn(a)
		})
	}
	if s.backup == nil { // all pages of a list use one, so the key is asked for once
		backup, err := s.openBackup()
		if err != nil {
			return err
		}
		s.backup = backup
	}
	ctx, silent := problem.WithSilences(s.ctx)
	for _, gap := range s.backup.Gaps {
		problem.NoteSilence(ctx, gap)
	}
	return handler(ctx, s.backup, req, func(value Resp) error {
		head := control.NewHead(r.Kind, "", time.Now())
		head.Silent, head.DryRun = silent(), s.dry.DryRun
		raw, err := control.Encode(head, value)
		if err != nil {
			return err
		}
		return fn(control.Answer[Resp]{Head: head, Value: value, Raw: bytes.TrimSpace(raw)})
	})
}

// callOrRead is like call, but with --from it gets the answer from read.
func callOrRead[Req, Resp any](
	s *session, r control.Route[Req, Resp], read func(context.Context, *browse.Backup, Req) (Resp, error), req Req,
) (answer control.Answer[Resp], err error) {
	if !s.readsBackup() {
		return call(s, r, req)
	}
	handler := func(ctx context.Context, backup *browse.Backup, req Req, send func(Resp) error) error {
		resp, err := read(ctx, backup, req)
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

// callOrBrowse is callOrRead with a method of the backup's browser.
func callOrBrowse[Req, Resp any](
	s *session, r control.Route[Req, Resp], method func(*browse.Browser, context.Context, Req) (Resp, error), req Req,
) (control.Answer[Resp], error) {
	return callOrRead(s, r, func(ctx context.Context, backup *browse.Backup, req Req) (Resp, error) {
		return method(backup.Browser(time.Now()), ctx, req)
	}, req)
}
