package control

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"reflect"
	"strings"
	"time"

	"btrmesh/internal/problem"
)

// Bounds of a request.
const (
	maxBody  = 1 << 20
	maxValue = 4096 // bytes of one path or query value
)

// Route describes an API endpoint with request type Req and response type Resp. A slice response is encoded
// as "items", any other as "item".
//
// Fields of Req tagged `query` come from the path wildcard of that name, or else from the query string.
// All other fields come from the JSON body of a POST.
type Route[Req, Resp any] struct {
	Method string
	Path   string // pattern of net/http, such as /v1/tasks/{task}
	Access Access
	Kind   string
}

// None is a request without parameters.
type None struct{}

// Where selects the appliances that a list covers: the one named by On, all of them, or by default this one.
type Where struct {
	On  string `query:"on"`
	All bool   `query:"all"`
}

// Handle registers fn as the handler for r. fn runs on the connection's goroutine, and its context is
// cancelled when the client disconnects or the server stops. An *Error in the returned chain reaches the
// client unchanged; any other error is logged and reported as internal.
func Handle[Req, Resp any](s *Server, r Route[Req, Resp], fn func(context.Context, Req) (Resp, error)) {
	HandleStream(s, r, func(ctx context.Context, req Req, send func(Resp) error) error {
		resp, err := fn(ctx, req)
		if err != nil {
			return err
		}
		return send(resp)
	})
}

// HandleStream registers fn as a handler that responds with one object per line. fn calls send for each item
// and should send the first promptly. send fails if the client stops reading.
func HandleStream[Req, Item any](
	s *Server, r Route[Req, Item], fn func(ctx context.Context, req Req, send func(Item) error) error,
) {
	s.mux.HandleFunc(r.Method+" "+r.Path, func(hw http.ResponseWriter, hr *http.Request) {
		w := &responder{w: hw}
		var req Req
		err := s.check(hr.Context(), r.Access)
		if err == nil {
			err = decode(&req, hw, hr)
		}
		if p, ok := any(req).(privileged); ok && err == nil {
			err = s.check(hr.Context(), p.access())
		}
		if err == nil {
			ctx, silent := problem.WithSilences(hr.Context())
			err = fn(ctx, req, func(item Item) error {
				h := NewHead(r.Kind, s.opts.Appliance(), s.opts.Now())
				h.Silent = silent()
				if d, ok := any(req).(interface{ IsDry() bool }); ok {
					h.DryRun = d.IsDry()
				}
				if r, ok := any(&item).(redacter); ok && s.check(ctx, Change) != nil {
					r.redact()
				}
				line, err := Encode(h, item)
				if err != nil {
					return err
				}
				return w.write(http.StatusOK, line)
			})
		}
		if err != nil {
			s.fail(w, hr, err)
		}
	})
}

// isList reports whether v is encoded as "items" rather than "item".
func isList(v any) bool {
	t := reflect.TypeOf(v)
	return t != nil && t.Kind() == reflect.Slice
}

// decode fills the struct that req points to. Tagged fields come from the path or query, and the others from
// the body of a POST. Unknown fields and parameters are usage errors.
func decode(req any, w http.ResponseWriter, hr *http.Request) error {
	body, err := io.ReadAll(http.MaxBytesReader(w, hr.Body, maxBody))
	if err != nil {
		return problem.Usage("cannot read the request: %v.", err)
	}
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{}) // the read timeout must not end a long response
	if hr.Method == http.MethodPost {
		d := json.NewDecoder(bytes.NewReader(body))
		d.DisallowUnknownFields()
		err := d.Decode(req)
		if _, after := d.Token(); err == nil && !errors.Is(after, io.EOF) {
			err = errors.New("unexpected data after the JSON object")
		}
		if err != nil && !errors.Is(err, io.EOF) { // there may be no body
			return problem.Usage("cannot read the request: %v.", err)
		}
	}
	query := hr.URL.Query()
	for field, value := range reflect.ValueOf(req).Elem().Fields() {
		name := field.Tag.Get("query")
		text := cmp.Or(hr.PathValue(name), query.Get(name))
		query.Del(name)
		if len(text) > maxValue {
			return problem.Usage("%s is longer than %d bytes.", name, maxValue)
		}
		if text == "" {
			continue
		}
		if value.Kind() == reflect.String { // includes named types, such as Range
			value.SetString(text)
		} else if json.Unmarshal([]byte(text), value.Addr().Interface()) != nil {
			return problem.Usage("%s cannot be %q.", name, text)
		}
	}
	for name := range query {
		return problem.Usage("the request has no parameter %q.", name)
	}
	return nil
}

// target returns the path and query that carry req's tagged fields; fields of
// zero value are left out of the query. A path value that would change the
// shape of the path is a usage error.
func target(pattern string, req any) (string, error) {
	query, path := url.Values{}, pattern
	for field, value := range reflect.ValueOf(req).Fields() {
		name := field.Tag.Get("query")
		text, place := fmt.Sprint(value.Interface()), "{"+name+"}"
		switch {
		case name == "":
		case strings.Contains(pattern, place):
			if text == "" || text == "." || text == ".." {
				return "", problem.Usage("%q is not valid as %s name.", text, problem.Article(name))
			}
			path = strings.Replace(path, place, url.PathEscape(text), 1)
		case !value.IsZero():
			query.Set(name, text)
		}
	}
	if len(query) > 0 {
		path += "?" + query.Encode()
	}
	return path, nil
}
