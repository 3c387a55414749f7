package vaults

import (
	"io"
	"io/fs"
	"net/http"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/s3test"
)

func limitVault(a *meshtest.Member, name string, bytesPerSecond int64) {
	a.T.Helper()
	_, err := a.LimitVault(a.Ctx(), control.LimitVault{Vault: name, LimitBytesPerSecond: bytesPerSecond})
	a.Check(err)
}

type byteCounter struct{ atomic.Int64 }

func (c *byteCounter) Write(p []byte) (int, error) {
	c.Add(int64(len(p)))
	return len(p), nil
}

// countUploads returns a function that reports the bytes that a bucket has received since.
func countUploads(server *s3test.Fake) func() int64 {
	var received byteCounter
	server.Inject(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		r.Body = io.NopCloser(io.TeeReader(r.Body, &received))
		next.ServeHTTP(w, r)
	})
	return received.Load
}

// countFiles returns a function that reports the largest size that a directory has had.
func countFiles(dir string) func() int64 {
	var largest int64
	return func() int64 {
		var bytes int64
		_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error { // files come and go
			if err == nil && info.Mode().IsRegular() {
				bytes += info.Size()
			}
			return nil
		})
		largest = max(largest, bytes)
		return largest
	}
}

// watchPeak reads a total every second. stop returns the bytes per second of the busiest two seconds.
func watchPeak(received func() int64) (stop func() float64) {
	type sample struct {
		at    time.Time
		bytes int64
	}
	samples := []sample{{time.Now(), received()}}
	var isDone atomic.Bool
	var sampling sync.WaitGroup
	sampling.Go(func() {
		for !isDone.Load() {
			time.Sleep(time.Second)
			samples = append(samples, sample{time.Now(), received()})
		}
	})
	return func() (peak float64) {
		isDone.Store(true)
		sampling.Wait()
		for i := 2; i < len(samples); i++ {
			peak = max(peak, float64(samples[i].bytes-samples[i-2].bytes)/samples[i].at.Sub(samples[i-2].at).Seconds())
		}
		return peak
	}
}

// wantPacedSync checks that size bytes arrive at the rate of limit, without a burst or a repetition.
func wantPacedSync(a *meshtest.Member, size, limit int64, received func() int64) {
	a.T.Helper()
	stop := watchPeak(received)
	defer stop()
	began := time.Now()
	a.WantSynced()
	took := time.Since(began)
	peak := stop() / float64(limit)
	a.T.Logf("%v, with a peak of %.2f times the limit", took, peak)
	if peak > 1.3 || peak < 0.9 {
		a.T.Errorf("the busiest two seconds had %.2f times the limit", peak)
	}
	if want := time.Duration(size/limit) * time.Second; took > want*12/10 {
		a.T.Errorf("the sync took %v, want about %v", took, want)
	}
}

//test:full
func TestLimit_PacesAllSharesToABucket(t *testing.T) {
	const size, limit = 5 << 20, 500 << 10
	meshtest.WithBucket(t, s3test.Options{}, func(a, _ *meshtest.Member, server *s3test.Fake, _ control.AddVault) {
		limitVault(a, "cloud", limit)
		a.Restart()
		for i, share := range []string{"music", "videos", "mail"} {
			a.NewShare(share, map[string]string{"big": meshtest.Blob(byte(i), size)})
		}
		wantPacedSync(a, 3*size, limit, countUploads(server))
	})
}

// The upload of one pack outlasts every time-out of the client. It stays within the 15 minutes of an S3 signature, because
// this server checks that only after it has read the body.
//
//test:full
func TestLimit_OfATaskPacesAVerySlowUpload(t *testing.T) {
	const size, limit = 2 << 20, 3 << 10
	meshtest.WithBucket(t, s3test.Options{}, func(a, _ *meshtest.Member, server *s3test.Fake, _ control.AddVault) {
		policy := meshtest.HourlyTo("cloud")
		policy.Set.LimitBytesPerSecond = new(int64(limit))
		a.MustProtect(policy)
		a.WantSynced()
		a.Write("photos", map[string]string{"big": meshtest.Blob(1, size)})
		wantPacedSync(a, size, limit, countUploads(server))
	})
}

func TestLimit_PacesADirectory(t *testing.T) {
	const size, limit = 900 << 10, 20 << 10
	meshtest.WithVault(t, func(a, _ *meshtest.Member, v meshtest.Vault) {
		a.WantSynced()
		limitVault(a, "usb", limit)
		a.Write("photos", map[string]string{"big": meshtest.Blob(1, size)})
		wantPacedSync(a, size, limit, countFiles(v.Dir))
	})
}

// The upload of one pack outlasts the time-outs of both sides, and the age at which a lock is stale.
//
//test:full
func TestLimit_PacesASlowUploadToAFriend(t *testing.T) {
	const size, limit = 2 << 20, 1 << 10
	withFriend(t, 1<<30, func(f *friends) {
		limitVault(f.A, "friend", limit)
		f.A.Write("photos", map[string]string{"big": meshtest.Blob(1, size)})
		wantPacedSync(f.A, size, limit, countFiles(f.dir))
	})
}

func TestLimit_IsRecoveredButDoesNotSlowTheRecovery(t *testing.T) {
	const limit = 1 << 10
	meshtest.WithBucket(t, s3test.Options{}, func(a, spare *meshtest.Member, _ *s3test.Fake, add control.AddVault) {
		content := meshtest.Blob(1, 1<<20)
		a.Write("photos", map[string]string{"big": content})
		a.WantSynced()
		_, err := a.LimitVault(a.Ctx(), control.LimitVault{Vault: "cloud", LimitBytesPerSecond: -1})
		meshtest.WantCode(t, err, problem.CodeBadRate)
		limitVault(a, "cloud", limit)
		time.Sleep(2 * time.Minute)
		a.Halt()

		add.MustExist = true
		add.TakeOver = true
		began := time.Now()
		_, err = spare.AddVault(spare.Ctx(), add)
		spare.Check(err)
		spare.Check(spare.RecoverAll())
		spare.WantFile("photos", "big", content)
		if took := time.Since(began); took > time.Minute {
			t.Errorf("the recovery took %v", took)
		}
		if got := spare.Vault("cloud").LimitBytesPerSecond; got == nil || *got != limit {
			t.Errorf("the recovered limit is %v, want %d", got, limit)
		}
	})
}
