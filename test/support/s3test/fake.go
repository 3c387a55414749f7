package s3test

import (
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

// Fake is a server within the test's process: gofakes3, plus Object Lock, copies of versions and injected faults.
// It does not check signatures.
type Fake struct {
	Server

	mu       sync.Mutex
	fault    Fault
	pageSize int
	requests int
}

// Start starts a Fake on the loopback interface.
func Start(tb testing.TB, options Options) *Fake {
	tb.Helper()
	return serveFake(tb, listenOnLoopback(tb), options)
}

// StartInMemory starts a Fake that works under testing/synctest. Only Dial reaches it.
func StartInMemory(tb testing.TB, options Options) *Fake {
	tb.Helper()
	listener := newPipeListener()
	fake := serveFake(tb, listener, options)
	fake.Dial = listener.dial
	return fake
}

func listenOnLoopback(tb testing.TB) net.Listener {
	tb.Helper()
	listener, err := new(net.ListenConfig).Listen(tb.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	return listener
}

func serveFake(tb testing.TB, listener net.Listener, options Options) *Fake {
	tb.Helper()
	store := s3mem.New()
	if err := store.CreateBucket(bucketName); err != nil {
		tb.Fatal(err)
	}
	if options.Versioning || options.LockDays > 0 {
		err := store.SetVersioningConfiguration(bucketName, gofakes3.VersioningConfiguration{Status: gofakes3.VersioningEnabled})
		if err != nil {
			tb.Fatal(err)
		}
	}
	handler := &extensions{options: options, store: store, next: gofakes3.New(store).Server(), locks: map[string]lock{}}
	fake := &Fake{Server: newServer(listener.Addr().String(), options)}
	serve(tb, listener, fake.withFaults(withObjectDirs(options.Dir, handler)))
	return fake
}

// withObjectDirs makes a directory below dir for each upload, unless dir is empty.
func withObjectDirs(dir string, next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if dir != "" && r.Method == http.MethodPut {
			if err := os.MkdirAll(filepath.Join(dir, filepath.Clean(r.URL.Path)), 0o700); err != nil {
				writeError(w, http.StatusInternalServerError, "InternalError", err.Error())
				return
			}
		}
		next.ServeHTTP(w, r)
	}
}

func serve(tb testing.TB, listener net.Listener, handler http.Handler) {
	tb.Helper()
	server := &http.Server{Handler: handler}
	stopped := make(chan error, 1)
	go func() { stopped <- server.Serve(listener) }()
	tb.Cleanup(func() {
		_ = server.Close()
		if err := <-stopped; !errors.Is(err, http.ErrServerClosed) {
			tb.Error(err)
		}
	})
}

// Inject passes all further requests through a fault. nil restores normal service.
func (f *Fake) Inject(fault Fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fault = fault
}

// SetPageSize limits the entries per page of a listing.
func (f *Fake) SetPageSize(entries int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pageSize = entries
}

// Requests returns the number of requests so far.
func (f *Fake) Requests() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.requests
}

func (f *Fake) withFaults(next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		f.mu.Lock()
		f.requests++
		fault := f.fault
		pageSize := f.pageSize
		f.mu.Unlock()
		if query := r.URL.Query(); pageSize > 0 && query.Has("prefix") {
			query.Set("max-keys", strconv.Itoa(pageSize))
			r.URL.RawQuery = query.Encode()
		}
		if fault == nil {
			next.ServeHTTP(w, r)
			return
		}
		fault(w, r, next)
	}
}
