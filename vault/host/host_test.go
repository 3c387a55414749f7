package host

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/test/support/simtcp"
	"btrmesh/vault/backend"
	"btrmesh/vault/rest"
)

const (
	hostAddress = "192.0.2.1:7945"
	quota       = 1 << 20
)

var config = backend.Handle{Kind: backend.Config}

// hosted is a guest's client and the host's store, in virtual time.
type hosted struct {
	*rest.Client
	t     *testing.T
	dir   string
	store *Store
	dial  func() net.Conn
}

func withHost(t *testing.T, test func(h *hosted)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		h := &hosted{t: t, dir: filepath.Join(t.TempDir(), "guest")}
		h.store = NewStore(h.dir, time.Now)
		h.must(h.store.Prepare())
		var network simtcp.Network
		listener := network.Listen(netip.MustParseAddrPort(hostAddress))
		ctx, cancel := context.WithCancel(t.Context())
		var all sync.WaitGroup
		defer all.Wait()
		defer listener.Close() //nolint:errcheck // cannot fail
		defer cancel()
		all.Go(func() {
			for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
				all.Go(func() {
					ServeConn(ctx, conn, Handler{Store: h.store, Quota: quota, Failed: func(err error) { t.Log(err) }})
				})
			}
		})
		dial := network.Dialer(netip.MustParseAddr("198.51.100.1"))
		h.dial = func() net.Conn {
			conn, err := dial(ctx, hostAddress)
			h.must(err)
			return conn
		}
		h.Client = rest.New(rest.Config{
			URL:  &url.URL{Scheme: "http", Host: hostAddress, Path: "/"},
			Dial: func(ctx context.Context, _, address string) (net.Conn, error) { return dial(ctx, address) },
		})
		test(h)
	})
}

func (h *hosted) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func handleOf(kind backend.Kind, content string) backend.Handle {
	if kind == backend.Config {
		return config
	}
	return backend.Handle{Kind: kind, Name: fmt.Sprintf("%x", sha256.Sum256([]byte(content)))}
}

func (h *hosted) save(kind backend.Kind, content string) error {
	return h.Save(h.t.Context(), handleOf(kind, content), []byte(content))
}

// contents reads all files but the locks.
func (h *hosted) contents(from backend.Backend) map[backend.Handle]string {
	h.t.Helper()
	all := map[backend.Handle]string{}
	for _, kind := range lastingKinds {
		h.must(from.List(h.t.Context(), kind, func(info backend.Info) error {
			file, content := backend.Handle{Kind: kind, Name: info.Name}, make([]byte, info.Size)
			err := from.Load(h.t.Context(), file, 0, content)
			all[file] = string(content)
			return err
		}))
	}
	return all
}

// status sends a request as it is written.
func (h *hosted) status(request string) int {
	h.t.Helper()
	conn := h.dial()
	defer conn.Close() //nolint:errcheck // cannot fail
	_, err := conn.Write([]byte(request))
	h.must(err)
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	h.must(err)
	h.must(response.Body.Close())
	return response.StatusCode
}

// The guest changes its vault at random and revives earlier states. Every state must stay readable as it was. After more
// than maxDeletedNames revivals it may have further files.
//
//test:full
func TestStore_KeepsEveryEarlierState(t *testing.T) {
	for seed := range uint64(8) {
		withHost(t, func(h *hosted) {
			random, ctx := rand.New(rand.NewPCG(seed, 0)), h.t.Context()
			now := map[backend.Handle]string{config: "first"}
			h.must(h.save(backend.Config, "first"))
			revivals := 0
			var times []time.Time
			var states []map[backend.Handle]string
			for range 40 {
				time.Sleep(time.Second)
				if _, exists := now[config]; exists {
					times = append(times, time.Now())
					states = append(states, maps.Clone(now))
				}
				time.Sleep(time.Second)
				kind, content := lastingKinds[random.IntN(len(lastingKinds))], fmt.Sprint("content ", random.IntN(3))
				switch earlier := random.IntN(len(times)); random.IntN(6) {
				case 0:
					if revivals == maxDeletedNames && seed%2 == 0 {
						break
					}
					revivals++
					now = h.contents(h.AsOf(times[earlier]))
					h.must(h.Revive(ctx, times[earlier]))
				case 1, 2:
					h.must(h.Remove(ctx, handleOf(kind, content)))
					delete(now, handleOf(kind, content))
				default:
					h.must(h.save(kind, content))
					now[handleOf(kind, content)] = content
				}
				if got := h.contents(h.Client); !maps.Equal(got, now) {
					h.t.Fatalf("seed %d: the vault has %v, want %v", seed, got, now)
				}
			}
			for i, at := range times {
				got := h.contents(h.AsOf(at))
				if revivals > maxDeletedNames {
					maps.DeleteFunc(got, func(file backend.Handle, _ string) bool { return states[i][file] == "" })
				}
				if !maps.Equal(got, states[i]) {
					h.t.Errorf("seed %d: at %s the vault had %v, want %v", seed, at, got, states[i])
				}
			}
			followed, err := h.store.Usage(ctx)
			h.must(err)
			measured, err := NewStore(h.dir, time.Now).Usage(ctx)
			if h.must(err); followed.Bytes != measured.Bytes {
				h.t.Errorf("seed %d: the usage is %+v, but %+v after a restart", seed, followed, measured)
			}
		})
	}
}

func TestStore_CountsDeletedFilesUntilTheyExpire(t *testing.T) {
	withHost(t, func(h *hosted) {
		ctx, first, second := h.t.Context(), strings.Repeat("1", 600<<10), strings.Repeat("2", 600<<10)
		h.must(h.save(backend.Config, "config"))
		h.must(h.save(backend.Pack, first))
		time.Sleep(time.Hour)
		before := time.Now()
		time.Sleep(time.Hour)
		h.must(h.Remove(ctx, handleOf(backend.Pack, first)))
		h.must(h.store.Expire(ctx, func(time.Time) bool { return false }))
		if err := h.save(backend.Pack, second); !errors.Is(err, backend.ErrFull) {
			h.t.Errorf("beyond the quota: %v", err)
		}
		h.must(h.save(backend.Lock, "a reader's lock"))

		h.must(h.store.Expire(ctx, func(time.Time) bool { return true }))
		h.must(h.save(backend.Pack, second))
		if _, err := h.AsOf(before).Size(ctx, config); !errors.Is(err, rest.ErrNoVaultThen) {
			h.t.Errorf("an incomplete state is shown: %v", err)
		}
	})
}

//test:full
func TestStore_RevivesAlthoughAnAttackerHasFilledIt(t *testing.T) {
	withHost(t, func(h *hosted) {
		h.must(h.save(backend.Config, "config"))
		h.must(h.save(backend.Snapshot, "snapshot"))
		want := h.contents(h.Client)
		time.Sleep(time.Hour)
		before := time.Now()
		time.Sleep(time.Hour)
		h.must(h.Remove(h.t.Context(), handleOf(backend.Snapshot, "snapshot")))
		for _, kind := range []backend.Kind{backend.Index, backend.Lock} {
			var err error
			for i := 0; err == nil; i++ {
				err = h.save(kind, fmt.Sprint(i))
			}
			if !errors.Is(err, backend.ErrFull) {
				h.t.Fatal(err)
			}
		}
		h.must(h.Revive(h.t.Context(), before))
		h.must(h.save(backend.Lock, "the recovery's lock"))
		if got := h.contents(h.Client); !maps.Equal(got, want) {
			h.t.Errorf("the vault has %d files, want %d", len(got), len(want))
		}
	})
}

func TestStore_RepeatedRevivalsUseNothingUp(t *testing.T) {
	withHost(t, func(h *hosted) {
		h.must(h.save(backend.Config, "config"))
		time.Sleep(time.Hour)
		before := time.Now()
		for range 3 * maxDeletedNames {
			time.Sleep(time.Second)
			h.must(h.Remove(h.t.Context(), config))
			time.Sleep(time.Second)
			h.must(h.Revive(h.t.Context(), before))
		}
		names, _ := filepath.Glob(filepath.Join(h.dir, deletedDir, "*", "*"))
		usage, err := h.store.Usage(h.t.Context())
		if h.must(err); len(names) > maxDeletedNames || usage.Bytes != blockSize || h.contents(h.AsOf(before))[config] != "config" {
			h.t.Errorf("the usage is %+v, and the deleted names are %q", usage, names)
		}
	})
}

func TestStore_KeepsAFileThatArrivedUnderAWrongClock(t *testing.T) {
	withHost(t, func(h *hosted) {
		h.must(h.save(backend.Config, "config"))
		h.must(h.save(backend.Pack, "pack"))
		future := time.Now().AddDate(5, 0, 0)
		h.must(os.Chtimes(filepath.Join(h.dir, handleOf(backend.Pack, "pack").Path()), future, future))
		want := h.contents(h.Client)
		time.Sleep(time.Hour)
		before := time.Now()
		time.Sleep(time.Hour)
		h.must(h.Remove(h.t.Context(), handleOf(backend.Pack, "pack")))
		h.must(h.Revive(h.t.Context(), before))
		if got := h.contents(h.Client); !maps.Equal(got, want) {
			h.t.Errorf("the vault has %v, want %v", got, want)
		}
	})
}

func TestHandler_RefusesBadRequestsAtOnce(t *testing.T) {
	withHost(t, func(h *hosted) {
		h.must(h.save(backend.Config, "config"))
		want, name, began := h.contents(h.Client), handleOf(backend.Pack, "x").Name, time.Now()
		for request, status := range map[string]int{
			"POST /config|Content-Length: 1||y":                       http.StatusForbidden,
			"POST /data/" + name + "|Content-Length: 1||y":            http.StatusBadRequest,
			"POST /data/" + name + "|Content-Length: 9999999999||":    http.StatusRequestEntityTooLarge,
			"POST /data/" + name + "|Content-Length: 99999999||":      http.StatusInsufficientStorage,
			"POST /data/" + name + "|Transfer-Encoding: chunked||0||": http.StatusBadRequest,
			"GET /" + MarkerName + "||":                               http.StatusBadRequest,
			"GET /data/../../config||":                                http.StatusBadRequest,
			"GET /deleted/||":                                         http.StatusBadRequest,
			"DELETE /||":                                              http.StatusBadRequest,
			"DELETE /config?as-of=2000-01-01T00:00:00Z||":             http.StatusBadRequest,
			"PUT /config||":                                           http.StatusBadRequest,
			"GET /config|Range: bytes=6-7||":                          http.StatusRequestedRangeNotSatisfiable,
			"GET /config|X: " + strings.Repeat("x", 20<<10) + "||":    http.StatusRequestHeaderFieldsTooLarge,
		} {
			text := strings.ReplaceAll(strings.Replace(request, "|", " HTTP/1.1|Host: vault|", 1), "|", "\r\n")
			if got := h.status(text); got != status {
				h.t.Errorf("%.60s: status %d, want %d", request, got, status)
			}
		}
		if got := h.contents(h.Client); !maps.Equal(got, want) || time.Since(began) > 5*time.Second {
			h.t.Errorf("after %s the vault has %v", time.Since(began), got)
		}
	})
}

func TestHandler_StalledUploadGivesItsRoomBack(t *testing.T) {
	withHost(t, func(h *hosted) {
		content := strings.Repeat("x", 900<<10)
		_, err := fmt.Fprintf(h.dial(), "POST /data/%s HTTP/1.1\r\nHost: vault\r\nContent-Length: %d\r\n\r\nxx",
			handleOf(backend.Pack, content).Name, len(content))
		h.must(err)
		time.Sleep(2 * stallLimit)
		h.must(h.save(backend.Pack, content))
		if left, _ := filepath.Glob(filepath.Join(h.dir, incomingDir, "*")); len(left) > 0 {
			h.t.Errorf("%q remain", left)
		}
	})
}

func TestHandler_UnmountedDiskIsNotAnEmptyVault(t *testing.T) {
	withHost(t, func(h *hosted) {
		h.must(h.save(backend.Config, "config"))
		h.must(os.Rename(h.dir, h.dir+".unmounted"))
		h.must(os.Mkdir(h.dir, 0o700))
		_, sizeErr := h.Size(h.t.Context(), config)
		listErr := h.List(h.t.Context(), backend.Key, func(backend.Info) error { return nil })
		for _, err := range []error{sizeErr, listErr, h.save(backend.Key, "key")} {
			if !errors.Is(err, backend.ErrUnavailable) || errors.Is(err, fs.ErrNotExist) || strings.Contains(err.Error(), h.dir) {
				h.t.Errorf("got %v", err)
			}
		}
	})
}

func TestClient_ReplacesAFileThatTheHostsDiskAltered(t *testing.T) {
	withHost(t, func(h *hosted) {
		file := handleOf(backend.Index, "good")
		h.must(h.save(backend.Index, "good"))
		h.must(os.WriteFile(filepath.Join(h.dir, file.Path()), []byte("g00d"), 0o600))
		h.must(h.save(backend.Index, "good"))
		got := make([]byte, 3)
		if h.must(h.Load(h.t.Context(), file, 1, got)); !bytes.Equal(got, []byte("ood")) {
			h.t.Errorf("read %q", got)
		}
	})
}

func FuzzParseRequest(f *testing.F) {
	f.Add("/data/"+strings.Repeat("a", 64)+"?as-of=2027-01-01T00:00:00Z", "bytes=0-", int64(5))
	f.Add("/keys/../config", "bytes=9223372036854775807-9223372036854775807", int64(1))
	f.Add("/config", "", int64(0))
	f.Fuzz(func(t *testing.T, text, ranges string, size int64) {
		if u, err := url.ParseRequestURI(text); err == nil {
			got, err := parseTarget(u)
			_, isKind := maxSizes[got.file.Kind]
			if err == nil && got.isFile && (!isKind || !filepath.IsLocal(got.file.Path()) || strings.ContainsAny(got.file.Name, "./")) {
				t.Errorf("%q names %+v", text, got)
			}
		}
		if offset, length, err := parseRange(ranges, size); size >= 0 && err == nil && (offset < 0 || length < 0 || length > size-offset) {
			t.Errorf("%q selects %d bytes at %d of %d", ranges, length, offset, size)
		}
		if v, ok := parseDeleted(backend.Pack, text); ok && v.stored().Name != text {
			t.Errorf("%q is read as %+v", text, v)
		}
	})
}
