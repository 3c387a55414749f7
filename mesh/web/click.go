package web

import (
	"bytes"
	"context"
	"crypto/sha256"
	"io"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"btrmesh/mesh/web/form"
	"btrmesh/mesh/web/proxy"
)

// A double click posts the same input from the same loaded page twice, and the browser abandons the first request. The
// first one therefore runs to its end, and the second gets its response.

const (
	repeatWindow = 10 * time.Second // after a response, for a slow connection
	maxClicks    = 32
)

var postingForm = regexp.MustCompile(`<form [^>]*method="post"[^>]*>`)

// markForms adds the ID of a loaded page, and its token if it has one, to each of its forms that posts. Neither may need escaping.
func markForms(page []byte, id, token string) []byte {
	inputs := hiddenInput(form.PageParam, id)
	if token != "" {
		inputs += hiddenInput(form.TokenParam, token)
	}
	return postingForm.ReplaceAll(page, []byte("${0}"+inputs))
}

func hiddenInput(name, value string) string {
	return `<input type="hidden" name="` + name + `" value="` + value + `">`
}

// click is the response to a posted form. It is an http.ResponseWriter.
type click struct {
	key    [sha256.Size]byte
	cancel context.CancelFunc
	done   chan struct{} // the fields below may be read once it is closed

	endedAt time.Time
	header  http.Header
	status  int
	body    bytes.Buffer
	repeat  func() // may be nil
}

func (c *click) Header() http.Header         { return c.header }
func (c *click) WriteHeader(status int)      { c.status = status }
func (c *click) Write(p []byte) (int, error) { return c.body.Write(p) }

func (c *click) isExpiredAt(now time.Time) bool {
	select {
	case <-c.done:
		return now.Sub(c.endedAt).Abs() > repeatWindow
	default:
		return false
	}
}

func (c *click) send(w http.ResponseWriter) {
	maps.Copy(w.Header(), c.header)
	w.WriteHeader(c.status)
	w.Write(c.body.Bytes()) //nolint:errcheck,gosec // a write error means that the client is gone
}

type clickKey struct{}

// nowAndOnRepeat calls effect, and calls it again for each repetition of the request that ctx belongs to.
func nowAndOnRepeat(ctx context.Context, effect func()) {
	effect()
	if c, isClick := ctx.Value(clickKey{}).(*click); isClick {
		c.repeat = effect
	}
}

// clicks holds the latest clicks of all browsers. The zero value is empty. It is safe for concurrent use.
type clicks struct {
	mu     sync.Mutex
	latest []*click
}

// earlier returns the click that c repeats. If there is none, it stores c and returns nil.
func (cs *clicks) earlier(c *click, now time.Time) *click {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.latest = slices.DeleteFunc(cs.latest, func(old *click) bool { return old.isExpiredAt(now) })
	if i := slices.IndexFunc(cs.latest, func(other *click) bool { return other.key == c.key }); i >= 0 {
		return cs.latest[i]
	}
	cs.latest = append(cs.latest, c)
	if len(cs.latest) > maxClicks {
		cs.latest = slices.Delete(cs.latest, 0, 1)
	}
	return nil
}

// stop cancels the actions that are running.
func (cs *clicks) stop() {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, c := range cs.latest {
		c.cancel()
	}
}

// once lets a double click act once.
func (s *Server) once(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key, isClick := s.identifyClick(r)
		if !isClick {
			next.ServeHTTP(w, r)
			return
		}
		ctx, cancel := context.WithCancel(context.WithoutCancel(r.Context()))
		defer cancel()
		c := &click{key: key, cancel: cancel, done: make(chan struct{}), header: http.Header{}, status: http.StatusInternalServerError}
		first := s.clicks.earlier(c, s.API.Now())
		if first == nil {
			c.serve(next, r.WithContext(context.WithValue(ctx, clickKey{}, c)), s.API.Now)
			c.send(w)
			return
		}
		select {
		case <-first.done:
		case <-r.Context().Done():
			return
		}
		if first.repeat != nil {
			first.repeat()
		}
		first.send(w)
	})
}

func (c *click) serve(handler http.Handler, r *http.Request, now func() time.Time) {
	defer close(c.done) // also after a panic
	defer func() { c.endedAt = now() }()
	handler.ServeHTTP(c, r)
}

// identifyClick returns a hash of a request that submits a form of a loaded page. It leaves the body readable, and leaves a
// body that is too large or unreadable for the handler to report.
func (s *Server) identifyClick(r *http.Request) (key [sha256.Size]byte, isClick bool) {
	if r.Method != http.MethodPost || r.URL.Path == downloadPath { // a click keeps its response in memory
		return key, false
	}
	if strings.HasPrefix(r.URL.Path, proxy.Path) { // the far appliance does this
		return key, false
	}
	limit := int64(maxBodyBytes)
	if s.findSession(r) == nil {
		limit = maxLoginBytes
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, limit))
	r.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(body), r.Body), r.Body}
	if err != nil || int64(len(body)) == limit {
		return key, false
	}
	values, err := url.ParseQuery(string(body))
	if err != nil || values.Get(form.PageParam) == "" || values.Has("preview") {
		return key, false
	}
	return sha256.Sum256(append([]byte(r.URL.RequestURI()+"\n"), body...)), true
}
