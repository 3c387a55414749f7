package control

import (
	"context"
	"fmt"
	"io"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// downloadStall is how long a client may stop reading a download, which holds a snapshot.
const downloadStall = 5 * time.Minute

// maxWarningHeaders keeps the headers within the 4 KiB that nginx accepts by default.
const maxWarningHeaders = 5

// Attachment describes a download. It is sent in HTTP headers, and the body is the content.
type Attachment struct {
	Name      string `json:"-"`
	SizeBytes int64  `json:"-"` // -1 for an archive
	Snapshot  string `json:"-"`
	// WarningLines has one line for each warning that is known at the start, such as a nested subvolume that is
	// left empty. An archive ends with a file that has all warnings. It is text so that the type stays comparable.
	WarningLines string `json:"-"`
}

// Downloader calls start once and writes the requested content to the result.
type Downloader func(ctx context.Context, req DownloadFile, start func(Attachment) io.Writer) error

// HandleDownload registers fn as the handler for r.
func HandleDownload(s *Server, r Route[DownloadFile, Attachment], fn Downloader) {
	s.mux.HandleFunc(r.Method+" "+r.Path, func(w http.ResponseWriter, hr *http.Request) {
		var req DownloadFile
		err := s.check(hr.Context(), r.Access)
		if err == nil {
			err = decode(&req, w, hr)
		}
		if err == nil {
			err = ServeDownload(hr.Context(), w, req, fn)
		}
		if err != nil {
			s.fail(&responder{w: w}, hr, err)
		}
	})
}

// ServeDownload streams a download as an attachment. The caller must have checked for Change access. It returns
// an error only if nothing was written. A later failure aborts the handler, so that the client cannot mistake a
// truncated download for a complete one.
func ServeDownload(ctx context.Context, w http.ResponseWriter, req DownloadFile, fn Downloader) error {
	ctx, silent := WithSilences(ctx)
	body := &attachmentWriter{w: w, silent: silent}
	err := fn(ctx, req, func(a Attachment) io.Writer {
		body.attachment = a
		return body
	})
	switch {
	case err != nil && body.begun:
		panic(http.ErrAbortHandler) //nolint:forbidigo // net/http recovers it and resets the connection
	case err == nil && !body.begun: // an empty file
		body.begin()
	}
	return err
}

// attachmentWriter delays the headers until the first byte.
type attachmentWriter struct {
	w          http.ResponseWriter
	attachment Attachment
	silent     func() []Silence
	begun      bool
}

func (a *attachmentWriter) begin() {
	a.begun = true
	h := a.w.Header()
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Content-Disposition", disposition(a.attachment.Name))
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	h.Set("Btrmesh-Snapshot", a.attachment.Snapshot)
	for _, one := range a.silent() {
		h.Add("Btrmesh-Not-Searched", one.Appliance+":"+one.Pool)
	}
	warnings := slices.Collect(strings.Lines(a.attachment.WarningLines))
	for _, warning := range warnings[:min(len(warnings), maxWarningHeaders)] {
		h.Add("Btrmesh-Warning", fmt.Sprintf("%.200s", toASCII(strings.TrimSuffix(warning, "\n"))))
	}
	if a.attachment.SizeBytes >= 0 {
		h.Set("Content-Length", strconv.FormatInt(a.attachment.SizeBytes, 10))
	}
}

func (a *attachmentWriter) Write(p []byte) (int, error) {
	if !a.begun {
		a.begin()
	}
	_ = http.NewResponseController(a.w).SetWriteDeadline(time.Now().Add(downloadStall)) // recorders have none
	return a.w.Write(p)
}

// disposition returns the Content-Disposition for an escaped file name. It always has an ASCII name, which is
// the only one that curl reads.
func disposition(escaped string) string {
	name := Plain(strings.ToValidUTF8(UnescapePath(escaped), "_"))
	format := func(name string) string {
		return mime.FormatMediaType("attachment", map[string]string{"filename": name})
	}
	if toASCII(name) == name {
		return format(name)
	}
	return format(toASCII(name)) + strings.TrimPrefix(format(name), "attachment")
}

func toASCII(text string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '_'
		}
		return r
	}, text)
}
