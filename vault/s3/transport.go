package s3

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"btrmesh/internal/throttle"
	"btrmesh/vault/backend"
)

const (
	minStallLimit = 20 * time.Second
	maxStallLimit = time.Minute

	// An upload makes no visible progress while the socket's buffer drains, so its stall limit grows with its size.
	socketBufferSize  = 4 << 20
	slowestUploadRate = 16 << 10 // bytes per second

	maxDocumentSize = 16 << 20 // of a reply other than an object; a page of 1,000 keys has at most 4 MB
)

var (
	errStalled  = errors.New("the connection stalled")
	errTooLarge = errors.New("the reply is too large")
)

// newConnections returns a pool of HTTP/1.1 connections. With HTTP/2, a retry could reuse the connection that stalled.
func newConnections(dial Dialer, trust *tls.Config) *http.Transport {
	connections := &http.Transport{
		TLSClientConfig:        trust,
		DialContext:            dial,
		TLSHandshakeTimeout:    maxStallLimit,
		IdleConnTimeout:        time.Minute,
		MaxIdleConnsPerHost:    backend.ParallelLoads,
		MaxResponseHeaderBytes: 1 << 20,
		DisableCompression:     true,
		Protocols:              new(http.Protocols),
	}
	connections.Protocols.SetHTTP1(true)
	if dial == nil {
		connections.DialContext = (&net.Dialer{Timeout: maxStallLimit}).DialContext
		connections.Proxy = http.ProxyFromEnvironment
	}
	return connections
}

// exchange sends the requests of one call to minio-go, and records the facts that minio-go's errors omit.
type exchange struct {
	stallLimit time.Duration
	pages      *pager // nil unless the call is a listing

	// These describe the latest request.
	networkErr error
	document   []byte    // the reply, unless it is an object's content
	serverTime time.Time // zero if unknown
	hasS3Error bool      // the reply is an S3 error document; minio-go invents a code for any other
}

type exchangeKey struct{}

func (b *Bucket) newExchange(ctx context.Context) (context.Context, *exchange) {
	x := &exchange{stallLimit: min(max(b.patience, minStallLimit), maxStallLimit)}
	return context.WithValue(ctx, exchangeKey{}, x), x
}

// transport passes each request to the exchange in its context. It follows no redirect, and neither does minio-go.
type transport struct{ connections http.RoundTripper }

func (t transport) RoundTrip(request *http.Request) (*http.Response, error) {
	x, ok := request.Context().Value(exchangeKey{}).(*exchange)
	if !ok {
		return nil, errors.New("the request belongs to no exchange")
	}
	if x.pages != nil {
		return x.pages.fetch(x, t.connections, request)
	}
	return x.send(t.connections, request)
}

// send makes one request, and aborts it if no byte moves for the stall limit. It reads any reply other than an
// object's content into memory, because minio-go would parse it without a bound.
func (x *exchange) send(connections http.RoundTripper, request *http.Request) (*http.Response, error) {
	x.networkErr = nil
	x.hasS3Error = false
	ctx, cancel := context.WithCancelCause(request.Context())
	drainTime := time.Duration(min(request.ContentLength, socketBufferSize)) * time.Second / slowestUploadRate
	dog := newWatchdog(x.stallLimit+drainTime, cancel)
	request = request.WithContext(ctx)
	if request.Body != nil {
		upload := &requestBody{source: request.Body, dog: dog}
		defer func() { _ = upload.Close() }()
		request.Body = io.NopCloser(throttle.Upload(ctx, upload))
	}
	response, err := connections.RoundTrip(request)
	if err != nil {
		dog.stop()
		x.networkErr = err
		return nil, err
	}
	x.serverTime, _ = http.ParseTime(response.Header.Get("Date"))
	response.Body = &responseBody{source: response.Body, dog: dog, exchange: x}
	isContent := request.Header.Get("Range") != "" && response.StatusCode < http.StatusMultipleChoices
	if isContent {
		return response, nil
	}
	document, err := readDocument(response)
	if err != nil {
		return nil, err
	}
	x.document = document
	x.hasS3Error = rootElement(document) == "Error"
	return response, nil
}

// readDocument returns the body of a response, and replaces it with a copy in memory.
func readDocument(response *http.Response) ([]byte, error) {
	defer func() { _ = response.Body.Close() }()
	document, err := io.ReadAll(io.LimitReader(response.Body, maxDocumentSize+1))
	if err != nil {
		return nil, err
	}
	if len(document) > maxDocumentSize {
		return nil, errTooLarge
	}
	response.Body = io.NopCloser(bytes.NewReader(document))
	return document, nil
}

// watchdog cancels a request unless it is fed within the limit.
type watchdog struct {
	limit  time.Duration
	timer  *time.Timer
	cancel context.CancelCauseFunc
}

func newWatchdog(limit time.Duration, cancel context.CancelCauseFunc) watchdog {
	return watchdog{limit: limit, cancel: cancel, timer: time.AfterFunc(limit, func() { cancel(errStalled) })}
}

func (w watchdog) feed() { w.timer.Reset(w.limit) }

func (w watchdog) stop() {
	w.timer.Stop()
	w.cancel(nil)
}

// requestBody is the content of an upload. net/http may go on reading after the server has replied, so Close cuts it
// off from the caller's buffer.
type requestBody struct {
	dog    watchdog
	mu     sync.Mutex
	source io.Reader // in memory; nil after Close
}

func (r *requestBody) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.source == nil {
		return 0, io.EOF
	}
	r.dog.feed()
	return r.source.Read(p)
}

func (r *requestBody) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.source = nil
	return nil
}

// responseBody feeds the watchdog and records a lost connection.
type responseBody struct {
	source   io.ReadCloser
	dog      watchdog
	exchange *exchange
}

func (r *responseBody) Read(p []byte) (int, error) {
	r.dog.feed()
	n, err := r.source.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		r.exchange.networkErr = err
	}
	return n, err
}

func (r *responseBody) Close() error {
	defer r.dog.stop()
	return r.source.Close()
}
