//go:build root

package restore

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
	"btrmesh/test/support/s3test"
)

const fetchedBytes = 112 << 20 // the first checkpoint comes after 64 MiB

// stallingWriter adds the size of a response to a total. It withholds the end of a whole download until the client is
// gone, because a restore that completes deletes its checkpoint, perhaps before the test has seen it.
type stallingWriter struct {
	http.ResponseWriter
	total      *atomic.Int64
	isStalling bool
	clientGone <-chan struct{}
}

func (w stallingWriter) Write(data []byte) (int, error) {
	total := w.total.Add(int64(len(data)))
	if w.isStalling && total >= fetchedBytes {
		<-w.clientGone
		return 0, net.ErrClosed
	}
	return w.ResponseWriter.Write(data)
}

// restoreWithAKill restores a snapshot that only the target of a task has. It kills the daemon at the first checkpoint, and
// calls restarted before it repeats the command.
func restoreWithAKill(t *testing.T, a *lab.Appliance, task string, files int, restarted func()) {
	t.Helper()
	share := a.Pool.Path() + "/photos"
	for i := range files {
		lab.WriteRandom(t, fmt.Sprint(share, "/file-", i), fetchedBytes/files)
	}
	a.Must("sync")
	want := lab.DigestOf(t, share)
	name := filepath.Base(a.Sent(task))
	a.Must("task", "edit", task, "--bwlimit", "12M")
	for range 3 {
		a.InPool("echo more >>photos/note")
		a.Must("sync")
	}
	restore := []string{"restore", task, "--at", name, "--as", "restored"}
	var first sync.WaitGroup
	first.Go(func() { t.Log(a.Run(restore...)) })
	a.WaitForCheckpoint()
	a.Kill(syscall.SIGKILL)
	first.Wait()
	a.Start()
	restarted()
	a.Must(append(restore, "--no-bwlimit")...)
	lab.WantDigest(t, "the restore", a.Pool.Path()+"/restored", want)
	if left := a.Staged(); len(left) > 0 {
		t.Errorf("%s is left", left)
	}
}

//test:long
func TestFetch_ResumesFromAVaultAfterAKill(t *testing.T) {
	t.Parallel()
	for _, files := range []int{1, 384} {
		t.Run(fmt.Sprint(files, " files"), func(t *testing.T) {
			t.Parallel()
			a := lab.New(t, "nas-a").Nodes[0]
			server := s3test.Start(t, s3test.Options{})
			if err := os.WriteFile(a.Dir+"/login", []byte(server.Credentials), 0o600); err != nil {
				t.Fatal(err)
			}
			var downloaded atomic.Int64
			var hasRestarted atomic.Bool
			server.Inject(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				next.ServeHTTP(stallingWriter{w, &downloaded, !hasRestarted.Load(), r.Context().Done()}, r)
			})
			a.Forward(server.Location.Host)
			a.Share("photos")
			a.Start()
			a.Must("vault", "add", "cloud", server.Location.String(), "--credentials", a.Dir+"/login", "--key-file", a.Dir+"/key")
			a.Must("protect", "--to", "cloud", "--keep-source", "1", "--keep-target", "last=9", "--yes")
			restoreWithAKill(t, a, "photos-cloud", files, func() {
				t.Logf("%d MiB before the kill", downloaded.Swap(0)>>20)
				hasRestarted.Store(true)
			})
			t.Logf("%d MiB after it", downloaded.Load()>>20)
			if downloaded.Load() > fetchedBytes/2 {
				t.Errorf("the second attempt downloaded %d of %d bytes", downloaded.Load(), fetchedBytes)
			}
		})
	}
}

//test:long
func TestFetch_ResumesFromAMemberThatHasGivenUp(t *testing.T) {
	t.Parallel()
	a, b, _ := lab.TwoPaired(t)
	a.Must("protect", "--to", b.Name, "--keep-source", "1", "--keep-target", "last=9", "--yes")
	restoreWithAKill(t, a, "photos-nas-b", 1, func() {
		b.Eventually(2*lab.Patience, "the holder has ended its task", func() bool { return len(lab.Items[control.Task](b, "task", "list")) == 0 })
	})
	var sent int64
	b.Eventually(lab.Patience, "the holder has recorded the run", func() bool {
		for _, run := range lab.Items[control.Run](b, "history") {
			if run.Side == control.SendSide && run.Result == control.ResultOK {
				sent = run.DataBytes
			}
		}
		return sent > 0
	})
	if sent > fetchedBytes/2 {
		t.Errorf("the second attempt sent %d of %d bytes", sent, fetchedBytes)
	}
}
