package rest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/test/support/simtcp"
	"btrmesh/vault/backend"
)

var pack = backend.Handle{Kind: backend.Pack, Name: strings.Repeat("a", 64)}

// withServer runs test in virtual time. serve gets the number of each request, from 1.
func withServer(t *testing.T, serve func(n int64, w http.ResponseWriter, r *http.Request), test func(context.Context, *Client)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		const address = "192.0.2.1:80"
		var network simtcp.Network
		var requests atomic.Int64
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { serve(requests.Add(1), w, r) })}
		listener := network.Listen(netip.MustParseAddrPort(address))
		defer time.Sleep(time.Second) // the server lingers after it has refused a body
		go server.Serve(listener)     //nolint:errcheck // ends with Close
		defer server.Close()          //nolint:errcheck // cannot fail
		dial := network.Dialer(netip.MustParseAddr("198.51.100.1"))
		test(t.Context(), New(Config{
			URL: &url.URL{Scheme: "http", Host: address, Path: "/"}, Login: Login{"owner", "secret"},
			Dial: func(ctx context.Context, _, address string) (net.Conn, error) { return dial(ctx, address) },
		}))
	})
}

func TestLoad_RetriesUntilTheWholeRangeArrives(t *testing.T) {
	withServer(t, func(n int64, w http.ResponseWriter, r *http.Request) {
		switch n {
		case 1:
			w.WriteHeader(http.StatusTooManyRequests)
		case 2: // the connection breaks
			w.Header().Set("Content-Length", "10")
			_, _ = io.WriteString(w, "012")
		case 3: // it stalls
			<-r.Context().Done()
		default: // the range is ignored
			_, _ = io.WriteString(w, "0123456789")
		}
	}, func(ctx context.Context, c *Client) {
		buf := make([]byte, 4)
		if err := c.WithPatience(time.Hour).Load(ctx, pack, 2, buf); err != nil || string(buf) != "2345" {
			t.Errorf("read %q: %v", buf, err)
		}
	})
}

func TestClient_BadAnswersAreNeverMistakenForMissingData(t *testing.T) {
	for name, serve := range map[string]http.HandlerFunc{
		"redirect": func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/other", http.StatusFound) },
		"failure":  func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "\x1b[2Jdown", http.StatusBadGateway) },
		"cut off": func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, "[")
			_ = http.NewResponseController(w).Flush()
		},
		"no answer": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	} {
		withServer(t, func(_ int64, w http.ResponseWriter, r *http.Request) { serve(w, r) }, func(ctx context.Context, c *Client) {
			listErr := c.List(ctx, backend.Pack, func(backend.Info) error { return nil })
			for _, err := range []error{listErr, c.Load(ctx, pack, 0, make([]byte, 4))} {
				isDamage := errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.ErrUnexpectedEOF)
				if !errors.Is(err, backend.ErrUnavailable) || isDamage || strings.Contains(err.Error(), "\x1b") {
					t.Errorf("%s: %q", name, err)
				}
			}
		})
	}
}

func TestList_MissingDirectoryIsNotEmpty(t *testing.T) {
	withServer(t, func(_ int64, w http.ResponseWriter, r *http.Request) { http.NotFound(w, r) }, func(ctx context.Context, c *Client) {
		if err := c.List(ctx, backend.Snapshot, func(backend.Info) error { return nil }); !errors.Is(err, backend.ErrUnavailable) {
			t.Errorf("got %v", err)
		}
	})
}

func TestList_RetriesAfterAFileHasVanished(t *testing.T) {
	withServer(t, func(n int64, w http.ResponseWriter, r *http.Request) {
		if n == 1 {
			http.NotFound(w, r)
			return
		}
		_, _ = io.WriteString(w, `[{"name":"a","size":1}]`)
	}, func(ctx context.Context, c *Client) {
		var names string
		err := c.List(ctx, backend.Lock, func(file backend.Info) error {
			names += file.Name
			return nil
		})
		if err != nil || names != "a" {
			t.Errorf("listed %q: %v", names, err)
		}
	})
}

func TestTryLargeFile_TellsASizeLimitFromAFullServer(t *testing.T) {
	for status, want := range map[int]error{http.StatusRequestEntityTooLarge: backend.ErrTooLarge, http.StatusInsufficientStorage: nil} {
		withServer(t, func(_ int64, w http.ResponseWriter, r *http.Request) {
			if r.ContentLength > 16<<20 {
				w.WriteHeader(status)
			}
		}, func(ctx context.Context, c *Client) {
			if err := backend.TryLargeFile(ctx, c); !errors.Is(err, want) {
				t.Errorf("status %d: got %v, want %v", status, err, want)
			}
		})
	}
}

func TestSave_DeletesNothingWhenWritingIsForbidden(t *testing.T) {
	withServer(t, func(_ int64, w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			t.Error("the file was deleted")
		}
		if r.Method == http.MethodPost {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		w.WriteHeader(http.StatusNotFound)
	}, func(ctx context.Context, c *Client) {
		if err := c.Save(ctx, pack, []byte("data")); !errors.Is(err, backend.ErrDenied) {
			t.Errorf("got %v", err)
		}
	})
}

func TestParseLocation(t *testing.T) {
	for text, want := range map[string]string{
		"rest:https://Example.org:8000/a/b": "https://example.org:8000/a/b/",
		"rest:http://[::1]":                 "http://[::1]/",
		"rest:https://me:secret@host/":      "",
		"rest:https://me:secret%@host/":     "",
		"rest:ftp://host/":                  "",
		"rest:https://host/?secret":         "",
		"rest:":                             "",
	} {
		got, err := ParseLocation(text)
		if err != nil && (want != "" || strings.Contains(err.Error(), "secret")) || err == nil && got.String() != want {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
}

func TestParseLogin_NeverPrintsThePassword(t *testing.T) {
	login, err := ParseLogin([]byte("# mine\nexport RESTIC_REST_USERNAME=me\r\nRESTIC_REST_PASSWORD='se=cret'\n"))
	if err != nil || login != (Login{"me", "se=cret"}) || strings.Contains(fmt.Sprintf("%#v", Config{Login: login}), "cret") {
		t.Errorf("got %q and %q: %v", login.user, login.password, err)
	}
	if _, err := ParseLogin([]byte("PASSWORD=secret")); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("got %v", err)
	}
}

func TestParseListing_RefusesAnEndlessEntry(t *testing.T) {
	endless := io.MultiReader(strings.NewReader(`[{"name":"`), strings.NewReader(strings.Repeat("a", 2*maxEntrySize)))
	if _, err := parseListing(endless); !errors.Is(err, errBadListing) {
		t.Errorf("got %v", err)
	}
}

func FuzzParsers(f *testing.F) {
	for _, seed := range []string{`[{"name":"a","size":1}]`, `["a"]`, `null`, `[{"name":"../a"}]`, "rest:https://host/a", UserVariable + "='"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		entries, _ := parseListing(strings.NewReader(text))
		for _, entry := range entries {
			if entry.Size < 0 || strings.Contains(entry.Name, "/") {
				t.Errorf("%q lists %+v", text, entry)
			}
		}
		if at, err := ParseLocation(text); err == nil {
			if again, err := ParseLocation(Scheme + at.String()); err != nil || again.String() != at.String() {
				t.Errorf("%q is stored as %s, which is read as %v: %v", text, at, again, err)
			}
		}
		if login, err := ParseLogin([]byte(text)); err == nil && login.password == "" {
			t.Errorf("%q has no password", text)
		}
	})
}
