package s3test

import (
	"encoding/xml"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync/atomic"
	"time"
)

// Fault handles a request in place of the server, which is next.
type Fault func(w http.ResponseWriter, r *http.Request, next http.Handler)

// Every applies a fault to every nth request.
func Every(n int64, fault Fault) Fault {
	var requests atomic.Int64
	return When(func(*http.Request) bool { return requests.Add(1)%n == 0 }, fault)
}

// When applies a fault to the requests that match.
func When(matches func(*http.Request) bool, fault Fault) Fault {
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if matches(r) {
			fault(w, r, next)
			return
		}
		next.ServeHTTP(w, r)
	}
}

// Refuse replies with an S3 error.
func Refuse(status int, code, message string) Fault {
	return func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		_, _ = io.Copy(io.Discard, r.Body)
		writeError(w, status, code, message)
	}
}

// Throttle asks the client to slow down.
func Throttle() Fault {
	return Refuse(http.StatusServiceUnavailable, "SlowDown", "Reduce your request rate.")
}

// ExpireCredentials rejects the session token.
func ExpireCredentials() Fault {
	return Refuse(http.StatusBadRequest, "ExpiredToken", "The token has expired.")
}

// SkewClock rejects requests as a server does whose clock is ahead by the offset.
func SkewClock(offset time.Duration) Fault {
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		w.Header().Set("Date", time.Now().Add(offset).UTC().Format(http.TimeFormat))
		Refuse(http.StatusForbidden, "RequestTimeTooSkewed", "The request time is too far off.")(w, r, next)
	}
}

// Cut carries out the request, and closes the connection half-way through the body of the reply. A reply without a
// body is lost altogether.
func Cut() Fault {
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		reply := httptest.NewRecorder()
		next.ServeHTTP(reply, r)
		controller := http.NewResponseController(w)
		if body := reply.Body.Bytes(); len(body) > 0 {
			maps.Copy(w.Header(), reply.Header())
			w.Header().Set("Content-Length", strconv.Itoa(len(body)))
			w.WriteHeader(reply.Code)
			_, _ = w.Write(body[:len(body)/2])
			_ = controller.Flush()
		}
		if conn, _, err := controller.Hijack(); err == nil {
			_ = conn.Close()
		}
	}
}

// Stall accepts a request and never replies.
func Stall() Fault {
	return func(_ http.ResponseWriter, r *http.Request, _ http.Handler) {
		_, _ = io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	}
}

func writeError(w http.ResponseWriter, status int, code, message string) {
	type Error struct{ Code, Message string }
	writeXML(w, status, Error{Code: code, Message: message})
}

func writeXML[T any](w http.ResponseWriter, status int, document T) {
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(status)
	_ = xml.NewEncoder(w).Encode(document) // fails only if the client is gone
}
