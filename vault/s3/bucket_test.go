package s3_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"btrmesh/test/support/backendtest"
	"btrmesh/test/support/s3test"
	"btrmesh/vault/backend"
	"btrmesh/vault/format"
	"btrmesh/vault/repo"
	"btrmesh/vault/s3"
	"btrmesh/vault/tree"
)

const password = "recovery key"

func TestBucket_Contract(t *testing.T) {
	backendtest.Suite(t, func(t *testing.T) backend.Backend {
		t.Helper()
		server := s3test.Start(t, s3test.Options{})
		server.SetPageSize(3)
		server.Credentials, _, _ = strings.Cut(server.Credentials, "AWS_DEFAULT_REGION") // the server tells it
		return server.Open(t)
	})
}

func testEmptyFile(t *testing.T, bucket *s3.Bucket) {
	t.Helper()
	h := named(backend.Lock, "empty")
	check(t, bucket.Save(t.Context(), h, nil))
	if size, err := bucket.Size(t.Context(), h); size != 0 || err != nil {
		t.Errorf("an empty file has %d bytes: %v", size, err)
	}
	check(t, bucket.Load(t.Context(), h, 0, nil))
	expectError(t, bucket.Load(t.Context(), h, 0, make([]byte, 1)), io.ErrUnexpectedEOF, "too short")
}

func TestBucket_EmptyFile(t *testing.T) { testEmptyFile(t, s3test.Start(t, s3test.Options{}).Open(t)) }

// writeRepository creates a repository with one snapshot of one file, and returns the content of the file.
func writeRepository(t *testing.T, store backend.Backend) []byte {
	t.Helper()
	content := make([]byte, 300<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	repository, err := repo.Create(t.Context(), store, password, repo.Options{CacheDir: t.TempDir()})
	check(t, err)
	defer func() { check(t, repository.Close()) }()
	check(t, repository.Write(t.Context(), func(ctx context.Context, w *repo.Writer) error {
		blob, err := w.Save(ctx, format.DataBlob, content)
		check(t, err)
		var directory tree.Encoder
		check(t, directory.Add(&tree.Node{Name: "file", Mode: 0o100644, Links: 1, Size: int64(len(content)), Content: []format.ID{blob}}))
		root, err := w.Save(ctx, format.TreeBlob, directory.Finish())
		check(t, err)
		_, err = w.Commit(ctx, format.Snapshot{Time: time.Now(), Tree: root, Paths: []string{"/"}})
		return err
	}))
	return content
}

func expectRepository(t *testing.T, store backend.Backend, want []byte) {
	t.Helper()
	repository, err := repo.Open(t.Context(), store, password, repo.Options{CacheDir: t.TempDir()})
	check(t, err)
	defer func() { check(t, repository.Close()) }()
	check(t, repository.Read(t.Context(), func(ctx context.Context, r *repo.Reader) error {
		got, err := r.Load(ctx, format.Blob{Type: format.DataBlob, ID: format.Hash(want)})
		if !bytes.Equal(got, want) {
			t.Errorf("read %d of %d bytes", len(got), len(want))
		}
		return err
	}))
}

func TestBucket_HoldsARepository(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, bucket := startInMemory(t, versioned)
		server.Inject(s3test.Every(3, s3test.Cut()))
		want := writeRepository(t, bucket)
		at := moment()
		server.Inject(nil)
		server.DeleteAll(t)
		expectRepository(t, asOf(t, bucket, at), want)
	})
}

func reply(status int, body string) s3test.Fault {
	return func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

// stallInBody sends the first byte of the body, and then nothing.
func stallInBody(w http.ResponseWriter, r *http.Request, next http.Handler) {
	full := httptest.NewRecorder()
	next.ServeHTTP(full, r)
	if full.Body.Len() > 1 {
		maps.Copy(w.Header(), full.Header())
		w.WriteHeader(full.Code)
		_, _ = w.Write(full.Body.Next(1))
		_ = http.NewResponseController(w).Flush()
	}
	<-r.Context().Done()
}

func TestBucket_RetriesTemporaryFailures(t *testing.T) {
	faults := map[string]s3test.Fault{
		"SlowDown":        s3test.Throttle(),
		"RateLimit":       s3test.Refuse(http.StatusBadRequest, "RequestRateLimitExceeded", ""),
		"TooManyRequests": reply(http.StatusTooManyRequests, ""),
		"BadGateway":      reply(http.StatusBadGateway, "<html>Bad Gateway</html>"),
		"Cut":             s3test.Cut(),
		"Stall":           s3test.Stall(),
		"StallInBody":     stallInBody,
	}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, bucket := startInMemory(t, versioned)
				server.SetPageSize(1)
				server.Inject(s3test.Every(2, fault))
				smallVault().save(t, bucket)
				smallVault().expect(t, bucket)
				smallVault().expect(t, asOf(t, bucket, moment()))
				check(t, bucket.Remove(t.Context(), configFile))
				_, err := bucket.Size(t.Context(), configFile)
				expectError(t, err, fs.ErrNotExist, "")
			})
		})
	}
}

// everyOperation returns the error of each method of the backend.
func everyOperation(ctx context.Context, bucket *s3.Bucket) []error {
	_, sizeErr := bucket.Size(ctx, configFile)
	_, listErr := countFiles(ctx, bucket, backend.Pack)
	return []error{
		sizeErr, listErr, bucket.Load(ctx, configFile, 0, make([]byte, 2)), bucket.Save(ctx, configFile, []byte("config")),
		bucket.Remove(ctx, configFile),
	}
}

func TestBucket_ExplainsPermanentFailures(t *testing.T) {
	redirect := func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
	}
	tests := []struct {
		fault s3test.Fault
		class error
		text  string
	}{
		{s3test.ExpireCredentials(), backend.ErrDenied, "have expired"},
		{s3test.Refuse(403, "InvalidAccessKeyId", ""), backend.ErrDenied, "does not know the access key"},
		{s3test.Refuse(403, "SignatureDoesNotMatch", ""), backend.ErrDenied, "does not accept the secret key"},
		{s3test.Refuse(403, "AccessDenied", "\x7f"+s3test.SecretKey), backend.ErrDenied, `AccessDenied: "\x7f[hidden]"`},
		{s3test.SkewClock(time.Hour), backend.ErrDenied, "2000-01-01 00:00:00 UTC on this machine and 2000-01-01 01:00:00 UTC at"},
		{s3test.Refuse(404, "NoSuchBucket", ""), backend.ErrUnavailable, "the bucket bucket does not exist"},
		{reply(404, "<html>Not Found</html>"), backend.ErrUnavailable, "status 404"},
		{reply(413, "<html>Too Large</html>"), backend.ErrTooLarge, "size of a request"},
		{s3test.Refuse(403, "QuotaExceeded", ""), backend.ErrFull, "quota"},
		{s3test.Refuse(400, "XMinioAdminBucketQuotaExceeded", ""), backend.ErrFull, "quota"},
		{s3test.Refuse(507, "XMinioStorageFull", ""), backend.ErrFull, "full"},
		{s3test.Refuse(403, "AccessDenied", "Cannot upload files, storage cap exceeded."), backend.ErrFull, "quota"},
		{s3test.Refuse(403, "InvalidObjectState", ""), backend.ErrUnavailable, "archive storage class"},
		{
			reply(400, "<Error><Code>AuthorizationHeaderMalformed</Code><Region>eu-west-3</Region></Error>"),
			backend.ErrUnavailable, "is in region eu-west-3",
		},
		{redirect, backend.ErrUnavailable, "redirects to another address"},
	}
	for _, test := range tests {
		t.Run(test.text, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, bucket := startInMemory(t, s3test.Options{})
				server.Inject(test.fault)
				errs := everyOperation(t.Context(), bucket)
				for _, err := range errs {
					expectError(t, err, test.class, test.text)
				}
				if server.Requests() != len(errs) {
					t.Errorf("%d operations made %d requests", len(errs), server.Requests())
				}
			})
		})
	}
}

func TestBucket_GivesUpAfterItsPatience(t *testing.T) {
	tests := map[string]s3test.Fault{"fewer requests": s3test.Throttle(), "connection to": s3test.Cut(), "stalled": s3test.Stall()}
	for text, fault := range tests {
		t.Run(text, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, bucket := startInMemory(t, s3test.Options{})
				const patience = 30 * time.Second
				server.Inject(fault)
				start := time.Now()
				errs := everyOperation(t.Context(), bucket.WithPatience(patience))
				for _, err := range errs {
					expectError(t, err, backend.ErrUnavailable, text)
					if errors.Is(err, io.ErrUnexpectedEOF) {
						t.Errorf("%v looks like a damaged file", err)
					}
				}
				if each := time.Since(start) / time.Duration(len(errs)); each < patience || each > 3*patience || server.Requests() > 100 {
					t.Errorf("gave up after %v per operation and %d requests", each, server.Requests())
				}
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				for _, err := range everyOperation(ctx, bucket) {
					expectError(t, err, context.DeadlineExceeded, "")
				}
			})
		})
	}
}

// slowReader delivers 1 KiB per second.
type slowReader struct{ io.ReadCloser }

func (r slowReader) Read(p []byte) (int, error) {
	time.Sleep(time.Second)
	return r.ReadCloser.Read(p[:min(len(p), 1<<10)])
}

func TestBucket_WaitsForASlowUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, bucket := startInMemory(t, s3test.Options{})
		server.Inject(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			r.Body = slowReader{r.Body}
			next.ServeHTTP(w, r)
		})
		files{configFile: strings.Repeat("x", 600<<10)}.save(t, bucket)
		if server.Requests() != 1 {
			t.Errorf("the upload took %d requests", server.Requests())
		}
	})
}

func TestBucket_RepeatsADamagedUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, bucket := startInMemory(t, s3test.Options{})
		server.Inject(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			server.Inject(nil)
			r.Body = io.NopCloser(strings.NewReader("CONFIG"))
			next.ServeHTTP(w, r)
		})
		want := files{configFile: "config"}
		want.save(t, bucket)
		want.expect(t, bucket)
	})
}

func TestBucket_RejectsAWrongRange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, bucket := startInMemory(t, s3test.Options{})
		smallVault().save(t, bucket)
		server.Inject(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			r.Header.Del("Range")
			next.ServeHTTP(w, r)
		})
		expectError(t, bucket.Load(t.Context(), configFile, 2, make([]byte, 2)), backend.ErrUnavailable, "requested range")
	})
}

func TestList_IsNeverTruncatedSilently(t *testing.T) {
	const loop = "<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>x</NextContinuationToken></ListBucketResult>"
	tests := map[string]s3test.Fault{
		"fewer requests":                 s3test.Throttle(),
		"connection to":                  s3test.Cut(),
		"not a listing":                  reply(http.StatusOK, "<html><body>Log in to this network</body></html>"),
		"repeats a page":                 reply(http.StatusOK, loop),
		"too large":                      reply(http.StatusOK, strings.Repeat(" ", 17<<20)),
		"should have continuation token": reply(http.StatusOK, "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>"),
	}
	for text, fault := range tests {
		t.Run(text, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, bucket := startInMemory(t, s3test.Options{})
				smallVault().save(t, bucket)
				server.SetPageSize(1)
				server.Inject(s3test.When(func(r *http.Request) bool { return r.URL.Query().Has("continuation-token") }, fault))
				_, err := countFiles(t.Context(), bucket, backend.Pack)
				expectError(t, err, backend.ErrUnavailable, text)
			})
		})
	}
	t.Run("cancelled", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			server, bucket := startInMemory(t, s3test.Options{})
			smallVault().save(t, bucket)
			server.SetPageSize(1)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			err := bucket.List(ctx, backend.Pack, func(backend.Info) error {
				cancel()
				return nil
			})
			expectError(t, err, context.Canceled, "")
		})
	})
}

func TestList_OmitsForeignObjects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, bucket := startInMemory(t, s3test.Options{})
		smallVault().save(t, bucket)
		for i, prefix := range []string{"vault2", "vault/data", "vault/config.old"} {
			other := server.Server
			other.Location.Prefix = prefix
			files{configFile: "other", named(backend.Pack, strconv.Itoa(i)): "other"}.save(t, other.Open(t))
		}
		smallVault().expect(t, bucket)
	})
}

func TestBucket_ExplainsTLSFailures(t *testing.T) {
	untrusted := httptest.NewUnstartedServer(http.NotFoundHandler())
	untrusted.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	untrusted.StartTLS()
	defer untrusted.Close()
	server := s3test.Start(t, s3test.Options{})
	server.Location.PlainHTTP = false
	hosts := map[string]string{"does not use TLS": server.Location.Host, "is not trusted": untrusted.Listener.Addr().String()}
	for text, host := range hosts {
		server.Location.Host = host
		for _, err := range everyOperation(t.Context(), server.Open(t)) {
			expectError(t, err, backend.ErrUnavailable, fmt.Sprint(host, " ", text))
		}
	}
}

func TestBucket_AppliesStorageClassAndAddressingStyle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := s3test.StartInMemory(t, s3test.Options{})
		server.Credentials += "STORAGE_CLASS=STANDARD_IA\nADDRESSING_STYLE=virtual\n"
		server.Inject(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			isData := r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/data/")
			if class := r.Header.Get("X-Amz-Storage-Class"); r.Host != "bucket.s3.invalid" || (class == "STANDARD_IA") != isData {
				t.Errorf("%s %s%s has the class %q", r.Method, r.Host, r.URL.Path, class)
			}
			r.URL.Path = "/bucket" + r.URL.Path
			next.ServeHTTP(w, r)
		})
		smallVault().save(t, server.Open(t))
		smallVault().expect(t, server.Open(t))
	})
}
