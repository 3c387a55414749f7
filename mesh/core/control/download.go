package control

import (
	"fmt"
	"io"
	"mime"
	"net/http"
	"regexp"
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
			err = ServeDownload(w, hr, req, fn)
		}
		if err != nil {
			s.fail(&responder{w: w}, hr, err)
		}
	})
}

// ServeDownload streams a download as an attachment. The caller must have checked for Change access. It returns
// an error only if nothing was written. A later failure aborts the handler, so that the client cannot mistake a
// truncated download for a complete one.
func ServeDownload(w http.ResponseWriter, r *http.Request, req fileapi.DownloadFile, fn fileapi.Downloader) error {
	ctx, silent := problem.WithSilences(r.Context())
	body := &attachmentWriter{w: w, silent: silent}
	err := fn(ctx, req, func(a fileapi.Attachment) io.Writer {
		body.attachment = a
		body.offset = resumeOffset(r.Header, a)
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

// restOfFile matches the Range with which a client continues a download. Any other gets the whole file, as HTTP allows.
var restOfFile = regexp.MustCompile(`^bytes=(\d+)-$`)

// resumeOffset returns the number of bytes of a file that the client has.
func resumeOffset(request http.Header, a fileapi.Attachment) int64 {
	match := restOfFile.FindStringSubmatch(request.Get("Range"))
	version := request.Get("If-Range")
	if match == nil || a.Version == "" || (version != "" && version != entityTag(a)) {
		return 0
	}
	offset, _ := strconv.ParseInt(match[1], 10, 64) // too many digits yield the maximum
	return min(offset, a.SizeBytes)
}

func entityTag(a fileapi.Attachment) string { return `"` + a.Version + `"` }

// attachmentWriter delays the headers until the first byte.
type attachmentWriter struct {
	w          http.ResponseWriter
	attachment fileapi.Attachment
	silent     func() []problem.Silence
	begun      bool
	offset     int64 // see resumeOffset
}

// Have implements fileapi.Resumer.
func (a *attachmentWriter) Have() int64 { return a.offset }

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
	size := a.attachment.SizeBytes
	if size < 0 {
		return
	}
	h.Set("Content-Length", strconv.FormatInt(size-a.offset, 10))
	h.Set("Accept-Ranges", "bytes")
	h.Set("ETag", entityTag(a.attachment))
	switch a.offset {
	case 0:
	case size:
		h.Set("Content-Range", fmt.Sprintf("bytes */%d", size))
		a.w.WriteHeader(http.StatusRequestedRangeNotSatisfiable)
	default:
		h.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", a.offset, size-1, size))
		a.w.WriteHeader(http.StatusPartialContent)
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
