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

	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
	"btrmesh/internal/shell"
)

// downloadStall is how long a client may stop reading a download, which holds a snapshot.
const downloadStall = 5 * time.Minute

// maxWarningHeaders keeps the headers within the 4 KiB that nginx accepts by default.
const maxWarningHeaders = 5

// HandleDownload registers fn as the handler for r.
func HandleDownload(s *Server, r Route[fileapi.DownloadFile, fileapi.Attachment], fn fileapi.Downloader) {
	s.mux.HandleFunc(r.Method+" "+r.Path, func(w http.ResponseWriter, hr *http.Request) {
		var req fileapi.DownloadFile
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
func ServeDownload(ctx context.Context, w http.ResponseWriter, req fileapi.DownloadFile, fn fileapi.Downloader) error {
	ctx, silent := problem.WithSilences(ctx)
	body := &attachmentWriter{w: w, silent: silent}
	err := fn(ctx, req, func(a fileapi.Attachment) io.Writer {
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
	attachment fileapi.Attachment
	silent     func() []problem.Silence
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
	name := shell.Plain(strings.ToValidUTF8(shell.UnescapePath(escaped), "_"))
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
