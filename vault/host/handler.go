package host

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strconv"
	"strings"
	"syscall"
	"time"

	"btrmesh/vault/backend"
	"btrmesh/vault/rest"
)

const (
	// stallLimit is how long a guest may take to send or accept the next piece of a body.
	stallLimit = 2 * time.Minute
	pieceSize  = 256 << 10
)

// Handler answers the requests of an authenticated guest in restic's REST protocol.
type Handler struct {
	Store   *Store
	Quota   int64 // bytes
	MinKeep time.Duration
	Reserve Reserve
	// Failed is told about the host's own failures. The guest learns only their kind, because they may name paths.
	Failed func(error)
}

func (h Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := h.serve(w, r); err != nil {
		h.refuse(w, err)
	}
}

// serve returns an error only if it has not begun to answer.
func (h Handler) serve(w http.ResponseWriter, r *http.Request) error {
	t, err := parseTarget(r.URL)
	if err != nil {
		return err
	}
	usage, err := h.Store.Usage(r.Context())
	if err != nil {
		return err
	}
	w.Header().Set(rest.HeaderQuota, strconv.FormatInt(h.Quota, 10))
	w.Header().Set(rest.HeaderUsed, strconv.FormatInt(usage.Bytes, 10))
	if free, total, err := h.Store.files.Space(r.Context()); err == nil && total > 0 { // reading must not depend on it
		w.Header().Set(rest.HeaderFree, strconv.FormatInt(max(free-h.Reserve.of(total), 0), 10))
	}
	w.Header().Set(rest.HeaderMinKeep, strconv.FormatInt(int64(h.MinKeep.Seconds()), 10))
	w.Header().Set(rest.HeaderInMemory, strconv.FormatBool(backend.IsInMemory(h.Store.path)))

	isRepository, isPresent := t.file.Kind == "", t.asOf.IsZero()
	switch {
	case r.Method == http.MethodPost && isRepository && isPresent:
		return nil // the directory was prepared when the guest was invited
	case r.Method == http.MethodPost && isRepository:
		return h.revive(w, r, t.asOf)
	case r.Method == http.MethodPost && t.isFile && isPresent:
		return h.create(w, r, t.file)
	case r.Method == http.MethodDelete && t.isFile && isPresent:
		return h.Store.Delete(r.Context(), t.file)
	case r.Method == http.MethodGet && !isRepository, r.Method == http.MethodHead && t.isFile:
		return h.read(w, r, t)
	}
	return fmt.Errorf("%w: the method does not apply to this path", errBadRequest)
}

func (h Handler) create(w http.ResponseWriter, r *http.Request, file backend.Handle) error {
	if r.ContentLength < 0 {
		return fmt.Errorf("%w: an upload needs Content-Length", errBadRequest)
	}
	limits := Limits{Quota: h.Quota, Reserve: h.Reserve}
	return h.Store.Create(r.Context(), file, r.ContentLength, watchedBody{r.Body, http.NewResponseController(w)}, limits)
}

// watchedBody fails when the guest stalls.
type watchedBody struct {
	body       io.Reader
	connection *http.ResponseController
}

func (b watchedBody) Read(p []byte) (int, error) {
	if err := b.connection.SetReadDeadline(time.Now().Add(stallLimit)); err != nil {
		return 0, err
	}
	n, err := b.body.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		return n, fmt.Errorf("%w: the upload broke off", errBadRequest)
	}
	return n, err
}

// watchedReply fails when the guest stops reading.
type watchedReply struct{ w http.ResponseWriter }

func (r watchedReply) Write(p []byte) (int, error) {
	if err := http.NewResponseController(r.w).SetWriteDeadline(time.Now().Add(stallLimit)); err != nil {
		return 0, err
	}
	return r.w.Write(p)
}

func (h Handler) read(w http.ResponseWriter, r *http.Request, t target) error {
	files, err := h.Store.View(r.Context(), t.asOf)
	if err != nil {
		return err
	}
	if !t.isFile {
		h.list(w, r, files, t.file.Kind)
		return nil
	}
	size, err := files.Size(r.Context(), t.file)
	if err != nil {
		return err
	}
	if r.Method == http.MethodHead {
		w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
		return nil
	}
	offset, length, err := parseRange(r.Header.Get("Range"), size)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Trailer", rest.TrailerCorrupt)
	if r.Header.Get("Range") != "" {
		w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", offset, offset+length-1, size))
		w.WriteHeader(http.StatusPartialContent)
	}
	h.send(w, r, files, t.file, offset, length)
	return nil
}

// send stops early on a failure, which the guest notices by the length.
func (h Handler) send(w http.ResponseWriter, r *http.Request, files Files, file backend.Handle, offset, length int64) {
	buffer := make([]byte, min(length, pieceSize))
	for end := offset + length; offset < end; offset += pieceSize {
		piece := buffer[:min(end-offset, pieceSize)]
		if err := files.Load(r.Context(), file, offset, piece); err != nil {
			if errors.Is(err, backend.ErrCorrupt) {
				w.Header().Set(rest.TrailerCorrupt, "true")
			}
			h.report(r, err)
			return
		}
		if _, err := (watchedReply{w}).Write(piece); err != nil {
			return
		}
	}
}

// list omits the closing bracket after a failure, so that the guest cannot take a part for the whole.
func (h Handler) list(w http.ResponseWriter, r *http.Request, files Files, kind backend.Kind) {
	w.Header().Set("Content-Type", rest.MediaType)
	out := bufio.NewWriter(watchedReply{w})
	separator := ""
	_ = out.WriteByte('[') // a write error ends the next entry
	err := files.List(r.Context(), kind, func(file backend.Info) error {
		entry, err := json.Marshal(rest.Entry(file))
		if err != nil {
			return err
		}
		_, err = fmt.Fprintf(out, "%s%s", separator, entry)
		separator = ","
		return err
	})
	if err != nil {
		h.report(r, err)
	} else {
		_ = out.WriteByte(']')
	}
	_ = out.Flush() // the guest has gone
}

func (h Handler) revive(w http.ResponseWriter, r *http.Request, at time.Time) error {
	const signOfLife = 10 * time.Second
	lastSign, hasBegun := time.Now(), false
	err := h.Store.Revive(r.Context(), at, func() {
		if time.Since(lastSign) < signOfLife {
			return
		}
		lastSign = time.Now()
		hasBegun = true
		_, _ = io.WriteString(watchedReply{w}, "\n") // if the guest has gone, the request's context ends
		_ = http.NewResponseController(w).Flush()
	})
	switch {
	case err == nil:
		_, _ = io.WriteString(watchedReply{w}, rest.Revived)
	case hasBegun:
		h.report(r, err)
		_, _ = io.WriteString(watchedReply{w}, errHostFailed.Error())
	default:
		return err
	}
	return nil
}

func (h Handler) report(r *http.Request, err error) {
	if r.Context().Err() == nil {
		h.Failed(err)
	}
}

var errHostFailed = errors.New("the host cannot use the vault's directory; its disk may not be mounted")

// refuse answers with the status for err.
func (h Handler) refuse(w http.ResponseWriter, err error) {
	status, reason := http.StatusServiceUnavailable, err
	switch {
	case errors.Is(err, backend.ErrFull) && errors.As(err, new(syscall.Errno)):
		h.Failed(err)
		status, reason = http.StatusInsufficientStorage, rest.ErrDiskFull
	case errors.Is(err, backend.ErrFull):
		status = http.StatusInsufficientStorage
	case errors.Is(err, backend.ErrReadOnly):
		h.Failed(err)
		reason = errors.New(rest.ReasonReadOnly)
	case errors.Is(err, fs.ErrNotExist):
		status, reason = http.StatusNotFound, fs.ErrNotExist
	case errors.Is(err, errBadRequest), errors.Is(err, ErrWrongName):
		status = http.StatusBadRequest
	case errors.Is(err, ErrExists):
		status = http.StatusForbidden
	case errors.Is(err, ErrTooLarge):
		status = http.StatusRequestEntityTooLarge
	case errors.Is(err, ErrNoVaultThen):
		status = http.StatusGone
	case errors.Is(err, io.ErrUnexpectedEOF):
		status = http.StatusRequestedRangeNotSatisfiable
	case errors.Is(err, context.Canceled):
	default:
		h.Failed(err)
		reason = errHostFailed
	}
	Refuse(w, status, strings.TrimPrefix(reason.Error(), backend.ErrFull.Error()+": "))
}

// Refuse answers a request with an error status and a reason for the guest.
func Refuse(w http.ResponseWriter, status int, reason string) {
	w.Header().Set(rest.HeaderReason, reason)
	w.WriteHeader(status)
}
