package s3

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"btrmesh/vault/backend"
)

// maxClockSkew is the largest difference between the clocks at which S3 accepts a signature.
const maxClockSkew = 15 * time.Minute

var errTooShort = errors.New("the file is too short")

// These classes tell which of the user's settings the server has rejected.
var (
	ErrNoBucket  = fmt.Errorf("%w", backend.ErrUnavailable)
	ErrAccessKey = fmt.Errorf("%w", backend.ErrDenied)
	ErrSecretKey = fmt.Errorf("%w", backend.ErrDenied)
)

// failure is a failed request. It wraps only its class, so that a lost connection never looks like a short file.
type failure struct {
	class       error // an error of package backend, fs.ErrNotExist or io.ErrUnexpectedEOF
	sentence    string
	code        string // S3's error code, if the server sent one
	status      int    // of the reply, if there was one
	isTemporary bool
}

func (f *failure) Error() string { return f.sentence }
func (f *failure) Unwrap() error { return f.class }

func failf(class error, format string, args ...any) *failure {
	return &failure{class: class, sentence: fmt.Sprintf(format, args...)}
}

// hasCode reports whether the server refused a request with one of the given error codes.
func hasCode(err error, codes ...string) bool {
	failed, ok := errors.AsType[*failure](err)
	return ok && slices.Contains(codes, failed.code)
}

// isNotImplemented reports whether the server lacks a feature. Not every server sends an error document for that.
func isNotImplemented(err error) bool {
	failed, ok := errors.AsType[*failure](err)
	return ok && (failed.code == "NotImplemented" || failed.status == http.StatusNotImplemented)
}

// isAbsentSetting reports whether a server says, without an error document, that a bucket lacks a setting. Garage does so.
func isAbsentSetting(err error) bool {
	failed, ok := errors.AsType[*failure](err)
	return ok && failed.code == "" && (failed.status == http.StatusNotFound || failed.status == http.StatusNoContent)
}

// explain turns an error of minio-go into a failure.
func (b *Bucket) explain(err error, x *exchange) *failure {
	if errors.Is(err, errTooShort) {
		return failf(io.ErrUnexpectedEOF, "%v", errTooShort)
	}
	if x.networkErr != nil {
		return b.explainNetworkError(x.networkErr)
	}
	if reply, ok := errors.AsType[minio.ErrorResponse](err); ok && reply.StatusCode != 0 {
		if !x.hasS3Error {
			reply = minio.ErrorResponse{StatusCode: reply.StatusCode, Region: reply.Region}
		}
		failed := b.explainReply(reply, x.serverTime)
		failed.code = reply.Code
		failed.status = reply.StatusCode
		return failed
	}
	if wrapper, ok := errors.AsType[*url.Error](err); ok {
		err = wrapper.Err
	}
	failed := failf(backend.ErrUnavailable, "%s does not answer like an S3 server: %s", b.location.Host, b.quote(err.Error()))
	failed.isTemporary = errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF)
	return failed
}

func (b *Bucket) explainNetworkError(err error) *failure {
	host := b.location.Host
	if untrusted, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return failf(backend.ErrUntrusted, "the certificate of %s is not trusted: %s", host, b.quote(untrusted.Err.Error()))
	}
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return failf(backend.ErrUnavailable, "%s does not use TLS on this port", host)
	}
	failed := failf(backend.ErrUnavailable, "the connection to %s failed: %s", host, b.credentials.redact(err.Error()))
	failed.isTemporary = true
	return failed
}

func isTemporaryNetworkError(err error) bool {
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, isNotTLS := errors.AsType[tls.RecordHeaderError](err)
	return err != nil && !isUntrusted && !isNotTLS
}

func isTemporaryStatus(status int) bool {
	switch status {
	case http.StatusRequestTimeout, http.StatusTooManyRequests:
		return true
	case http.StatusNotImplemented, http.StatusInsufficientStorage:
		return false
	}
	return status >= http.StatusInternalServerError
}

func (b *Bucket) explainReply(reply minio.ErrorResponse, serverTime time.Time) *failure {
	host := b.location.Host
	bucket := b.location.Bucket
	is := func(codes ...string) bool { return slices.Contains(codes, reply.Code) }
	isForbidden := reply.StatusCode == http.StatusForbidden || reply.StatusCode == http.StatusUnauthorized
	isRedirect := reply.StatusCode >= http.StatusMultipleChoices && reply.StatusCode < http.StatusBadRequest
	isSkewed := !serverTime.IsZero() && time.Since(serverTime).Abs() > maxClockSkew
	isWrongRegion := isRedirect || is("AuthorizationHeaderMalformed", "InvalidRegion", "IllegalLocationConstraintException")
	switch {
	case is("NoSuchKey", "NoSuchVersion"):
		return failf(fs.ErrNotExist, "the file does not exist")
	case is("NoSuchBucket"):
		return failf(ErrNoBucket, "the bucket %s does not exist at %s", bucket, host)
	case isOverQuota(reply):
		return failf(backend.ErrFull, "the bucket %s is full or over its quota", bucket)
	case reply.StatusCode == http.StatusRequestEntityTooLarge:
		return failf(backend.ErrTooLarge, "%v", backend.ErrTooLarge)
	case is("InvalidObjectState"):
		return failf(backend.ErrUnavailable, "the file is in an archive storage class and must be restored at the provider first")
	case is("RequestTimeTooSkewed") || (isForbidden && isSkewed):
		return explainSkew(host, serverTime)
	case is("ExpiredToken", "TokenRefreshRequired"):
		return failf(backend.ErrDenied, "the credentials for %s have expired", host)
	case is("InvalidAccessKeyId"):
		return failf(ErrAccessKey, "%s does not know the access key", host)
	case is("SignatureDoesNotMatch", "InvalidToken", "InvalidTokenId"):
		return failf(ErrSecretKey, "%s does not accept the secret key or the session token", host)
	case isWrongRegion && isIdentifier(reply.Region):
		return failf(backend.ErrUnavailable, "the bucket %s is in region %s; use that region's host, and set AWS_DEFAULT_REGION to it",
			bucket, b.credentials.redact(reply.Region))
	case isRedirect:
		return failf(backend.ErrUnavailable, "%s redirects to another address; use the bucket's own host as the location", host)
	case isWrongRegion:
		return failf(backend.ErrUnavailable, "%s does not accept the region; check AWS_DEFAULT_REGION (%s)", host, b.detail(reply))
	case isForbidden:
		return failf(backend.ErrDenied, "%s denied access to the bucket %s (%s)", host, bucket, b.detail(reply))
	}
	failed := failf(backend.ErrUnavailable, "%s failed the request (%s)", host, b.detail(reply))
	if asksForFewerRequests(reply.Code) || reply.StatusCode == http.StatusTooManyRequests {
		failed = failf(backend.ErrUnavailable, "%s keeps asking for fewer requests", host)
	}
	// A copy can fail after the status 200 was sent. BadDigest means that the upload was damaged on its way.
	failed.isTemporary = isTemporaryStatus(reply.StatusCode) || asksForFewerRequests(reply.Code) ||
		is("InternalError", "RequestTimeout", "IncompleteBody", "BadDigest", "OperationAborted")
	return failed
}

// asksForFewerRequests reports whether an error code throttles the client. Wasabi reportedly sends its own with status 400.
func asksForFewerRequests(code string) bool {
	return code == "SlowDown" || code == "RequestRateLimitExceeded"
}

// isOverQuota knows the replies of Ceph, MinIO, Garage and Backblaze B2, since S3 itself has no quota.
func isOverQuota(reply minio.ErrorResponse) bool {
	return reply.StatusCode == http.StatusInsufficientStorage || strings.HasSuffix(reply.Code, "QuotaExceeded") ||
		strings.Contains(strings.ToLower(reply.Message), "storage cap exceeded") || strings.Contains(reply.Message, "quota is reached")
}

func explainSkew(host string, serverTime time.Time) *failure {
	const layout = "2006-01-02 15:04:05 UTC"
	now := time.Now().UTC().Format(layout)
	if serverTime.IsZero() {
		return failf(backend.ErrDenied, "%s rejects the time of this machine, %s", host, now)
	}
	return failf(backend.ErrDenied, "the clocks differ too much: it is %s on this machine and %s at %s",
		now, serverTime.UTC().Format(layout), host)
}

// detail describes a reply that has no sentence of its own.
func (b *Bucket) detail(reply minio.ErrorResponse) string {
	text := fmt.Sprintf("status %d", reply.StatusCode)
	if isIdentifier(reply.Code) {
		text = b.credentials.redact(reply.Code)
	}
	if reply.Message != "" {
		text += ": " + b.quote(reply.Message)
	}
	return text
}

// quote makes a server's text safe to print.
func (b *Bucket) quote(text string) string { return fmt.Sprintf("%.200q", b.credentials.redact(text)) }
