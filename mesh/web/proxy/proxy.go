// Package proxy shows the pages of another appliance under a prefix of the local web UI.
//
// Both share one origin in the browser, and the far appliance may be hostile. Nothing passes as it is, in either direction:
// each request, header, tag and URL is rebuilt from the parts that an allow-list names. Only one tag or one live update
// is in memory at a time. The Content-Security-Policy and the token in each form are further, independent barriers.
package proxy

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
)

// Path is the part of a URL between the base path and the name of an appliance.
const Path = "/on/"

// Headers between the two appliances.
const (
	VisitorHeader  = "Btrmesh-Visitor"   // of a request: tells the browsers apart, and grants nothing
	BasePathHeader = "Btrmesh-Base-Path" // of a response: the prefix of its URLs
)

// Errors of Serve, apart from those of the transport.
var (
	ErrSecret  = errors.New("the request contains a secret")
	ErrRequest = errors.New("invalid request")
	ErrAnswer  = errors.New("unacceptable answer")
)

// Appliance is a far appliance as one browser sees it.
type Appliance struct {
	Name      string // needs no escaping in a URL
	BasePath  string // of the local web UI
	Transport http.RoundTripper
	Visitor   string // see VisitorHeader

	// Token is added to each form that posts, as the parameter TokenParam. The caller checks it, and it is not forwarded.
	Token, TokenParam string

	// IsSecret reports whether a text must not reach the appliance.
	IsSecret func(text string) bool
	// IsLoggedIn is asked before each live update.
	IsLoggedIn func() bool
	// Head writes the local start of a page. It must leave open only body and a far-page element, which no far tag can close.
	Head func(w io.Writer, title string) error
}

func (a Appliance) prefix() string { return a.BasePath + Path + a.Name }

// Serve forwards r, whose path lacks the prefix. If it returns an error, it has written nothing. An answer that
// breaks off aborts the handler, so that the browser does not take it for complete.
func (a Appliance) Serve(w http.ResponseWriter, r *http.Request) error {
	request, err := a.request(r)
	if err != nil {
		return err
	}
	response, err := a.Transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close() //nolint:errcheck // it was only read
	return a.answer(w, r, response)
}

// request returns the request for the far appliance. It has no cookie, and no header that could carry one.
func (a Appliance) request(r *http.Request) (*http.Request, error) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead && r.Method != http.MethodPost {
		return nil, fmt.Errorf("%w: method %s", ErrRequest, r.Method)
	}
	if strings.HasPrefix(r.URL.Path, "/v1/") || hasDotSegment(r.URL.Path) {
		return nil, fmt.Errorf("%w: this path is no page", ErrRequest)
	}
	if err := r.ParseForm(); err != nil {
		return nil, fmt.Errorf("%w: malformed parameters", ErrRequest) // err would quote them
	}
	if a.hasSecret(r.Form) {
		return nil, ErrSecret
	}
	target := url.URL{Scheme: "https", Host: a.Name, Path: r.URL.Path, RawPath: r.URL.RawPath, RawQuery: a.withoutToken(r.URL.Query())}
	request, err := http.NewRequestWithContext(r.Context(), r.Method, target.String(), strings.NewReader(a.withoutToken(r.PostForm)))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrRequest, err)
	}
	request.Header.Set(VisitorHeader, a.Visitor)
	if r.Method == http.MethodPost {
		request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	copyHeaders(request.Header, r.Header, "Range", "If-Range")
	return request, nil
}

// hasSecret looks at whole fields, which a password manager fills, and at their lines, which an owner pastes.
func (a Appliance) hasSecret(fields url.Values) bool {
	for _, values := range fields {
		for _, value := range values {
			if a.IsSecret(value) {
				return true
			}
			for line := range strings.Lines(value) {
				if line != value && a.IsSecret(line) {
					return true
				}
			}
		}
	}
	return false
}

func (a Appliance) withoutToken(fields url.Values) string {
	fields = fields.Clone()
	fields.Del(a.TokenParam)
	return fields.Encode()
}

func copyHeaders(to, from http.Header, names ...string) {
	for _, name := range names {
		if value := from.Get(name); value != "" {
			to.Set(name, value)
		}
	}
}
