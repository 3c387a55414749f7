package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"sync"
	"sync/atomic"
	"time"
)

const (
	requestDelay  = 50 * time.Millisecond
	rcloneAddress = "127.0.0.1:8001"
	proxyAddress  = "127.0.0.1:8000"
)

// distantServer is rclone's REST server behind a proxy that counts requests and can delay them.
type distantServer struct {
	isDistant  atomic.Bool
	requests   atomic.Int64
	downloaded atomic.Int64 // bytes

	rclone  *exec.Cmd
	proxy   *http.Server
	serving sync.WaitGroup
}

// startDistantServer serves the repositories below dir in a namespace. The caller must stop it.
func startDistantServer(ctx context.Context, ns *netns, dir string) (*distantServer, error) {
	s := &distantServer{
		rclone: ns.command(ctx, "rclone", "serve", "restic", "--config=", "--cache-objects=false", "--addr", rcloneAddress, dir),
	}
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		return within(ns, func() (net.Conn, error) { return new(net.Dialer).DialContext(ctx, network, address) })
	}
	listener, err := within(ns, func() (net.Listener, error) { return new(net.ListenConfig).Listen(ctx, "tcp", proxyAddress) })
	if err != nil {
		return nil, err
	}
	if err := s.rclone.Start(); err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	s.proxy = &http.Server{ReadHeaderTimeout: time.Minute, Handler: &httputil.ReverseProxy{
		Rewrite: s.forward, ModifyResponse: s.countBody, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug),
		Transport: &http.Transport{DialContext: dial, MaxIdleConnsPerHost: 32},
	}}
	s.serving.Go(func() { _ = s.proxy.Serve(listener) }) // the clients report a failure
	err = waitFor(ctx, time.Minute, "rclone listens", func() (bool, error) {
		conn, err := dial(ctx, "tcp", rcloneAddress)
		return err == nil && conn.Close() == nil, nil
	})
	if err != nil {
		return nil, errors.Join(err, s.stop())
	}
	return s, nil
}

func (s *distantServer) forward(r *httputil.ProxyRequest) {
	s.requests.Add(1)
	r.SetURL(&url.URL{Scheme: "http", Host: rcloneAddress})
	if s.isDistant.Load() {
		<-time.After(requestDelay)
	}
}

func (s *distantServer) countBody(r *http.Response) error {
	r.Body = countedBody{r.Body, &s.downloaded}
	return nil
}

type countedBody struct {
	io.ReadCloser
	bytes *atomic.Int64
}

func (b countedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.bytes.Add(int64(n))
	return n, err
}

func (s *distantServer) stop() error {
	_ = s.rclone.Process.Kill() // it may have exited already
	_ = s.rclone.Wait()
	defer s.serving.Wait()
	return s.proxy.Close()
}

func vaultLocation(repository string) string {
	return fmt.Sprintf("rest:http://%s/%s/", proxyAddress, repository)
}

// vaultCost is the result of one measurement.
type vaultCost struct {
	took       time.Duration
	requests   int64
	downloaded int64 // bytes
	needed     int64 // the bytes that no program could avoid; zero if unknown
	memory     int64 // the peak of the daemon in bytes; zero if unknown
}

// measure runs work while each request is delayed.
func (s *distantServer) measure(work func() error) (vaultCost, error) {
	s.requests.Store(0)
	s.downloaded.Store(0)
	s.isDistant.Store(true)
	defer s.isDistant.Store(false)
	began := time.Now()
	err := work()
	return vaultCost{took: time.Since(began), requests: s.requests.Load(), downloaded: s.downloaded.Load()}, err
}
