package stream

import (
	"context"
	"errors"
	"io"
	"sync"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/stream/wire"
)

// ServeFiles sends one full message for each byte of the request. It refuses an empty request.
func (n *node) ServeFiles(_ context.Context, _ certs.ID, request []byte, response io.Writer) error {
	if len(request) == 0 {
		return &wire.Refusal{Code: wire.NotGranted}
	}
	_, err := response.Write(make([]byte, len(request)*wire.MaxFileData))
	return err
}

func TestReadFiles_PausedReadersDoNotBlockConnection(t *testing.T) {
	onNet(t, 2, latency, func(t *testing.T, f *testNet) {
		t.Helper()
		const messages = wire.FileWindow + 8
		a, b := f.nodes[0], f.nodes[1]
		resume := make(chan struct{})
		readAll := func(r io.Reader) error {
			<-resume
			n, err := io.Copy(io.Discard, r)
			if err == nil && n != messages*wire.MaxFileData {
				return io.ErrUnexpectedEOF
			}
			return err
		}
		errAbandoned := errors.New("abandoned")
		abandon := func(io.Reader) error {
			<-resume
			return errAbandoned
		}
		var readers sync.WaitGroup
		for want, read := range map[error]func(io.Reader) error{nil: readAll, errAbandoned: abandon} {
			readers.Go(func() {
				if err := a.ReadFiles(t.Context(), b.id, make([]byte, messages), read); !errors.Is(err, want) {
					t.Errorf("error is %v, want %v", err, want)
				}
			})
		}
		time.Sleep(time.Minute)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := a.Ping(ctx, b.id); err != nil {
			t.Errorf("ping while the readers are paused: %v", err)
		}
		close(resume)
		readers.Wait()
		if err := a.ReadFiles(t.Context(), b.id, nil, readAll); !isRefusal(err) {
			t.Errorf("error is %v, want the refusal", err)
		}
	})
}
