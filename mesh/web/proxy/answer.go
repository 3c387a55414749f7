package proxy

import (
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/html"
)

// maxTextBytes limits an error message that is no page.
const maxTextBytes = 1 << 10

// statuses lists those that pass. Others make a browser ask for a password, repeat a request or stay on the previous page.
var statuses = []int{
	http.StatusOK, http.StatusPartialContent, http.StatusBadRequest, http.StatusForbidden, http.StatusNotFound,
	http.StatusMethodNotAllowed, http.StatusConflict, http.StatusRequestEntityTooLarge, http.StatusRequestedRangeNotSatisfiable,
	http.StatusInternalServerError, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout,
}

// answer passes a response on, by its kind.
func (a Appliance) answer(w http.ResponseWriter, r *http.Request, response *http.Response) error {
	f := filter{Appliance: a, farBasePath: response.Header.Get(BasePathHeader)}
	switch status := response.StatusCode; {
	case status == http.StatusSeeOther, status == http.StatusTemporaryRedirect: // the latter is from a ServeMux
		return f.redirect(w, r, response.Header.Get("Location"))
	case !slices.Contains(statuses, status):
		return fmt.Errorf("%w: status %d", ErrAnswer, status)
	}
	kind, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type")) // empty if it is malformed
	start := func(contentType string) {
		w.Header().Set("Content-Type", contentType)
		w.Header().Add("Content-Security-Policy", a.policy())
		w.Header().Set("X-Accel-Buffering", "no")
		w.WriteHeader(response.StatusCode)
	}
	var err error
	switch {
	case strings.HasPrefix(r.Header.Get("Accept"), "image/") && strings.HasPrefix(kind, "text/"):
		return fmt.Errorf("%w: text in place of a picture", ErrAnswer) // filtering takes memory, and a page has any number of pictures
	case kind == "text/html":
		start("text/html; charset=utf-8")
		err = f.page(w, response.Body)
	case kind == "text/plain":
		start("text/html; charset=utf-8")
		err = a.text(w, response.Body)
	case kind == "text/event-stream" && r.Header.Get("Accept") == kind:
		start(kind)
		f.events(w, response.Body)
	case kind == "image/jpeg", kind == "image/png":
		start(kind)
		_, err = io.Copy(w, response.Body)
	case kind == "application/octet-stream", kind == "application/toml":
		describeDownload(w.Header(), response)
		start("application/octet-stream")
		_, err = io.Copy(w, response.Body)
	default:
		return fmt.Errorf("%w: content of a type that no page has", ErrAnswer)
	}
	if err != nil {
		panic(http.ErrAbortHandler) //nolint:forbidigo // net/http recovers it and resets the connection
	}
	return nil
}

// policy confines a page to its prefix. It names no host, because a reverse proxy may hide the one that the browser uses.
// A browser enforces it together with the policy of all pages, which allows only their own origin.
func (a Appliance) policy() string {
	source := func(path string) string {
		return "*:*" + strings.NewReplacer(";", "%3B", ",", "%2C").Replace((&url.URL{Path: path}).EscapedPath())
	}
	own := source(a.prefix() + "/")
	return fmt.Sprintf(
		"default-src 'none'; script-src %s; style-src %s; img-src %s %s; connect-src %[4]s; form-action %[4]s; worker-src 'none'",
		source(a.BasePath+"/live.js"), source(a.BasePath+"/style.css"), source(a.BasePath+"/icon.svg"), own)
}

// redirect always lets the browser continue with a GET.
func (f filter) redirect(w http.ResponseWriter, r *http.Request, location string) error {
	to, isAllowed := f.ownURL(location)
	if !isAllowed || !strings.HasPrefix(to, "/") {
		return fmt.Errorf("%w: a redirect away from its pages", ErrAnswer)
	}
	http.Redirect(w, r, to, http.StatusSeeOther) //nolint:gosec // ownURL has confined it
	return nil
}

// text shows a message as a page, so that the browser says whose it is.
func (a Appliance) text(w io.Writer, body io.Reader) error {
	message, err := io.ReadAll(io.LimitReader(body, maxTextBytes))
	if err != nil {
		return err
	}
	if err := a.Head(w, a.title("Error")); err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "<main><p>%s</p></main>%s", html.EscapeString(string(message)), pageEnd)
	return err
}

func describeDownload(h http.Header, response *http.Response) {
	_, parameters, _ := mime.ParseMediaType(response.Header.Get("Content-Disposition")) // without a name, the browser chooses one
	h.Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": parameters["filename"]}))
	copyHeaders(h, response.Header, "Accept-Ranges", "Content-Range", "ETag")
	if response.ContentLength >= 0 {
		h.Set("Content-Length", strconv.FormatInt(response.ContentLength, 10))
	}
}
