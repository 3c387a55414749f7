package sftptest

import (
	"context"
	"net"
	"testing"
)

// Running is a Server of a test.
type Running struct {
	*Server
	Address     string
	Fingerprint string // of its first key, whose type is ed25519
	KeyFile     string // a private key that it accepts
}

// Start serves home on the loopback interface until the end of the test.
func Start(tb testing.TB, home string) Running {
	tb.Helper()
	return prepare(tb, home).listen(tb)
}

func prepare(tb testing.TB, home string) Running {
	tb.Helper()
	s, err := New(tb.TempDir(), home)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(s.Close)
	r := Running{Server: s}
	if r.Fingerprint, err = s.NewHostKey(tb.Context(), "ed25519"); err != nil {
		tb.Fatal(err)
	}
	if r.KeyFile, err = s.NewClientKey(); err != nil {
		tb.Fatal(err)
	}
	return r
}

func (r Running) listen(tb testing.TB) Running {
	tb.Helper()
	listener, err := new(net.ListenConfig).Listen(tb.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	r.Address = listener.Addr().String()
	r.Serve(context.WithoutCancel(tb.Context()), listener)
	return r
}
