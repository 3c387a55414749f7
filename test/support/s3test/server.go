// Package s3test starts S3 servers for tests.
package s3test

import (
	"context"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"btrmesh/vault/s3"
)

const (
	bucketName = "bucket"
	prefix     = "vault"
	region     = "us-east-1"

	// SecretKey is the secret key of both accounts. It must not appear in any output.
	SecretKey = "s3test/Secret+Key"

	adminKey  = "S3TESTADMIN"
	writerKey = "S3TESTWRITER"
)

// Options configure the bucket of a server.
type Options struct {
	Versioning bool
	Lock       s3.LockMode // s3.LockGovernance or s3.LockCompliance; implies Versioning
	LockDays   int         // the default retention
	Restricted bool        // the credentials have the manual's policy, and so cannot delete versions
	Dir        string      // if set, it gets a directory for each object, as from MinIO
}

// Server is an S3 server with one empty bucket. It stops at the end of the test.
type Server struct {
	Location    s3.Location
	Credentials string    // the text of a credentials file
	Dial        s3.Dialer // nil unless the server is in memory
}

func newServer(host string, options Options) Server {
	key := adminKey
	if options.Restricted {
		key = writerKey
	}
	return Server{
		Location:    s3.Location{Host: host, Bucket: bucketName, Prefix: prefix, PlainHTTP: true},
		Credentials: credentialsOf(key),
	}
}

func credentialsOf(accessKey string) string {
	return "AWS_ACCESS_KEY_ID=" + accessKey + "\nAWS_SECRET_ACCESS_KEY=" + SecretKey + "\nAWS_DEFAULT_REGION=" + region + "\n"
}

// realServers returns the directory with the programs minio, mc and garage, or "".
func realServers(tb testing.TB) string {
	tb.Helper()
	programs := os.Getenv("BTRMESH_TEST_SERVERS")
	if programs == "" {
		tb.Log("S3 server: gofakes3; set BTRMESH_TEST_SERVERS to use MinIO and Garage")
	}
	return programs
}

// StartReal starts MinIO if the environment variable BTRMESH_TEST_SERVERS names its directory, which requires root.
// Otherwise it starts the server of Start.
func StartReal(tb testing.TB, options Options) *Server {
	tb.Helper()
	if programs := realServers(tb); programs != "" {
		return startMinIO(tb, programs, options)
	}
	return &Start(tb, options).Server
}

// Open returns a backend for the server's location.
func (s *Server) Open(tb testing.TB) *s3.Bucket {
	tb.Helper()
	login, err := s3.ParseCredentials([]byte(s.Credentials))
	if err != nil {
		tb.Fatal(err)
	}
	bucket, err := s3.New(s.Location, login, s.Dial, nil)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = bucket.Close() })
	return bucket
}

// Env returns the administrator's credentials as environment variables, for restic.
func (*Server) Env() []string { return strings.Fields(credentialsOf(adminKey)) }

// DeleteAll deletes every object in the bucket, as an attacker would. Versions remain.
func (s *Server) DeleteAll(tb testing.TB) {
	tb.Helper()
	s.asAdmin(tb, func(ctx context.Context, client *minio.Client) error {
		for object := range client.ListObjectsIter(ctx, bucketName, minio.ListObjectsOptions{Recursive: true}) {
			if object.Err != nil {
				return object.Err
			}
			if err := client.RemoveObject(ctx, bucketName, object.Key, minio.RemoveObjectOptions{}); err != nil {
				return err
			}
		}
		return nil
	})
}

// ExpireVersions deletes all noncurrent versions, as a lifecycle rule does.
func (s *Server) ExpireVersions(tb testing.TB) {
	tb.Helper()
	s.asAdmin(tb, func(ctx context.Context, client *minio.Client) error {
		for object := range client.ListObjectsIter(ctx, bucketName, minio.ListObjectsOptions{Recursive: true, WithVersions: true}) {
			if object.Err != nil {
				return object.Err
			}
			if object.IsLatest {
				continue
			}
			if err := client.RemoveObject(ctx, bucketName, object.Key, minio.RemoveObjectOptions{VersionID: object.VersionID}); err != nil {
				return err
			}
		}
		return nil
	})
}

// Admin returns a client that may do everything.
func (s *Server) Admin(tb testing.TB) *minio.Client {
	tb.Helper()
	return s.clientOf(tb, adminKey)
}

// Writer returns a client with the credentials of a Restricted server.
func (s *Server) Writer(tb testing.TB) *minio.Client {
	tb.Helper()
	return s.clientOf(tb, writerKey)
}

func (s *Server) clientOf(tb testing.TB, accessKey string) *minio.Client {
	tb.Helper()
	client, err := minio.New(s.Location.Host, &minio.Options{
		Creds:      credentials.NewStaticV4(accessKey, SecretKey, ""),
		Region:     region,
		Transport:  &http.Transport{DialContext: s.Dial, DisableKeepAlives: true},
		MaxRetries: 1,
	})
	if err != nil {
		tb.Fatal(err)
	}
	return client
}

func (s *Server) asAdmin(tb testing.TB, work func(context.Context, *minio.Client) error) {
	tb.Helper()
	if err := work(tb.Context(), s.Admin(tb)); err != nil {
		tb.Fatal(err)
	}
}
