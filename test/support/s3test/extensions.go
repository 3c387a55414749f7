package s3test

import (
	"bytes"
	"encoding/xml"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

// extensions implements the parts of S3 that gofakes3 lacks.
type extensions struct {
	options Options
	store   *s3mem.Backend
	next    http.Handler

	mu        sync.Mutex
	locks     map[string]lock // by version ID
	lifecycle []byte
}

type lock struct {
	XMLName         xml.Name `xml:"Retention"`
	Mode            string
	RetainUntilDate time.Time
}

// ServeHTTP works in memory, so that a slow client never holds the mutex.
func (e *extensions) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		writeError(w, http.StatusBadRequest, "IncompleteBody", err.Error())
		return
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	reply := httptest.NewRecorder()
	e.mu.Lock()
	e.route(reply, r, body)
	e.mu.Unlock()
	maps.Copy(w.Header(), reply.Header())
	w.WriteHeader(reply.Code)
	_, _ = reply.Body.WriteTo(w)
}

func (e *extensions) route(w http.ResponseWriter, r *http.Request, body []byte) {
	query := r.URL.Query()
	bucket, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	isWriter := strings.Contains(r.Header.Get("Authorization"), writerKey)
	deletesVersion := r.Method == http.MethodDelete && query.Has("versionId")
	switch {
	case bucket != bucketName:
		e.next.ServeHTTP(w, r)
	case isWriter && (deletesVersion || (key == "" && r.Method == http.MethodPut)):
		writeError(w, http.StatusForbidden, "AccessDenied", "The policy does not allow this.")
	case deletesVersion && e.locks[query.Get("versionId")].forbids(r):
		writeError(w, http.StatusForbidden, "AccessDenied", "The object is locked.")
	case query.Has("object-lock"):
		e.serveLockConfiguration(w)
	case query.Has("lifecycle"):
		e.serveLifecycle(w, r, body)
	case query.Has("retention"):
		e.serveRetention(w, r, key, body)
	case r.Method == http.MethodPut && key != "":
		e.serveUpload(w, r, key)
	default:
		e.next.ServeHTTP(w, r)
	}
}

func (l lock) forbids(r *http.Request) bool {
	isBypassed := l.Mode == "GOVERNANCE" && r.Header.Get("X-Amz-Bypass-Governance-Retention") == "true"
	return l.RetainUntilDate.After(time.Now()) && !isBypassed
}

func (e *extensions) mode() string { return strings.ToUpper(string(e.options.Lock)) }

func (e *extensions) serveLockConfiguration(w http.ResponseWriter) {
	if e.options.LockDays == 0 {
		writeError(w, http.StatusNotFound, "ObjectLockConfigurationNotFoundError", "The bucket has no Object Lock.")
		return
	}
	type ObjectLockConfiguration struct {
		ObjectLockEnabled string
		Mode              string `xml:"Rule>DefaultRetention>Mode"`
		Days              int    `xml:"Rule>DefaultRetention>Days"`
	}
	writeXML(w, http.StatusOK, ObjectLockConfiguration{ObjectLockEnabled: "Enabled", Mode: e.mode(), Days: e.options.LockDays})
}

// serveLifecycle stores the rules, but never applies them.
func (e *extensions) serveLifecycle(w http.ResponseWriter, r *http.Request, body []byte) {
	switch {
	case r.Method == http.MethodPut:
		e.lifecycle = body
	case e.lifecycle == nil:
		writeError(w, http.StatusNotFound, "NoSuchLifecycleConfiguration", "The bucket has no lifecycle rules.")
	default:
		_, _ = w.Write(e.lifecycle)
	}
}

func (e *extensions) serveRetention(w http.ResponseWriter, r *http.Request, key string, body []byte) {
	id := r.URL.Query().Get("versionId")
	if id == "" {
		current, err := e.store.HeadObject(bucketName, key)
		if err != nil {
			writeError(w, http.StatusNotFound, "NoSuchKey", err.Error())
			return
		}
		id = string(current.VersionID)
	}
	existing := e.locks[id]
	if r.Method == http.MethodGet {
		writeXML(w, http.StatusOK, existing)
		return
	}
	var wanted lock
	if err := xml.Unmarshal(body, &wanted); err != nil {
		writeError(w, http.StatusBadRequest, "MalformedXML", err.Error())
		return
	}
	weakens := wanted.RetainUntilDate.Before(existing.RetainUntilDate) || wanted.Mode != existing.Mode
	if weakens && existing.forbids(r) {
		writeError(w, http.StatusForbidden, "AccessDenied", "The object is locked.")
		return
	}
	e.locks[id] = wanted
}

func (e *extensions) serveUpload(w http.ResponseWriter, r *http.Request, key string) {
	source, err := url.Parse(r.Header.Get("X-Amz-Copy-Source"))
	hasChecksum := r.Header.Get("Content-Md5") != ""
	switch {
	case err == nil && source.Query().Has("versionId"):
		e.copyVersion(w, strings.TrimPrefix(source.Path, bucketName+"/"), source.Query().Get("versionId"), key)
	case e.options.LockDays > 0 && !hasChecksum:
		writeError(w, http.StatusBadRequest, "InvalidRequest", "Object Lock requires Content-MD5.")
	default:
		e.next.ServeHTTP(w, r)
	}
	if id := w.Header().Get("X-Amz-Version-Id"); id != "" && e.options.LockDays > 0 {
		e.locks[id] = lock{Mode: e.mode(), RetainUntilDate: time.Now().AddDate(0, 0, e.options.LockDays)}
	}
}

func (e *extensions) copyVersion(w http.ResponseWriter, from, version, to string) {
	source, err := e.store.GetObjectVersion(bucketName, from, gofakes3.VersionID(version), nil)
	if err != nil {
		writeError(w, http.StatusNotFound, "NoSuchVersion", err.Error())
		return
	}
	defer func() { _ = source.Contents.Close() }()
	metadata := map[string]string{"Last-Modified": time.Now().UTC().Format(http.TimeFormat)}
	stored, err := e.store.PutObject(bucketName, to, metadata, source.Contents, source.Size, nil)
	if err != nil {
		writeError(w, http.StatusInternalServerError, "InternalError", err.Error())
		return
	}
	w.Header().Set("X-Amz-Version-Id", string(stored.VersionID))
	writeXML(w, http.StatusOK, gofakes3.CopyObjectResult{
		ETag: gofakes3.FormatETag(source.Hash), LastModified: gofakes3.NewContentTime(time.Now()),
	})
}
