package backend_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"btrmesh/internal/stall"
	"btrmesh/vault/backend"
)

// hungDisk transfers nothing until resume is closed.
type hungDisk struct {
	backend.Disk
	resume chan struct{}
}

func (d hungDisk) Save(ctx context.Context, h backend.Handle, content []byte) error {
	<-d.resume
	return d.Disk.Save(ctx, h, content)
}

func TestWatched_AbandonedSaveTakesEffectLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := backend.NewDir(t.TempDir())
		if err := dir.Prepare(); err != nil {
			t.Fatal(err)
		}
		disk := hungDisk{dir, make(chan struct{})}
		watched := backend.Watched{Disk: disk, Mount: stall.NewMounts(func(string) { <-disk.resume }).At("/mnt")}
		file := backend.Handle{Kind: backend.Config}
		buf := []byte("right")
		if err := watched.Save(t.Context(), file, buf); !errors.Is(err, backend.ErrUnavailable) {
			t.Errorf("Save returned %v, want ErrUnavailable", err)
		}
		close(disk.resume)
		synctest.Wait()
		buf = []byte("wrong")
		if err := watched.Load(t.Context(), file, 0, buf); err != nil || string(buf) != "right" {
			t.Errorf("the file has %q, %v", buf, err)
		}
	})
}
