//go:build root

package protect

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"btrmesh/test/support/lab"
)

// thinnedPlace is a small pool or vault that receives photos, in whose nested part a video is replaced again and again.
type thinnedPlace struct {
	source, holder *lab.Appliance
	videoBytes     int
	version        int
	check          func() // of the storage
	dir            string // of a vault
}

func newThinnedPool(t *testing.T) *thinnedPlace {
	t.Helper()
	l := lab.New(t, "nas-a")
	p := &thinnedPlace{source: l.Nodes[0], holder: l.Add("nas-b", 1, 512<<20), videoBytes: 40 << 20, check: func() {}}
	p.source.Start()
	p.holder.Start()
	lab.Pair(p.source, p.holder)
	p.protect("nas-b")
	return p
}

func newThinnedVault(t *testing.T) *thinnedPlace {
	t.Helper()
	dir := filepath.Join(lab.MountExt4(t, "256M"), "vault")
	a := lab.New(t, "nas-a").Nodes[0]
	key := filepath.Join(a.Dir, "key")
	p := &thinnedPlace{source: a, holder: a, videoBytes: 24 << 20, dir: dir}
	p.check = func() { lab.Restic(t, dir, key, nil, "check", "--read-data", "--no-lock") }
	a.Start()
	a.Must("vault", "add", "usb", dir, "--key-file", key)
	p.protect("usb")
	return p
}

func (p *thinnedPlace) protect(place string) {
	a := p.source
	a.MakeShares(lab.NestedSet...)
	for i := range 20 {
		lab.Fill(a.T, p.path(""), fmt.Sprint("doc", i), 1<<20)
	}
	a.Must("protect", "--to", place, "--every", "1d", "--when-full", "thin", "--keep-at-least", "last=2", "--yes")
	a.Must("sync")
}

func (p *thinnedPlace) path(name string) string {
	return filepath.Join(p.source.Pool.Path(), "photos", name)
}

func (p *thinnedPlace) replaceVideo() {
	p.version++
	lab.Fill(p.source.T, p.path("raw"), "video", p.videoBytes)
	p.source.Stamp(fmt.Sprint(p.version), lab.NestedSet...)
}

func (p *thinnedPlace) snapshots() []string { return p.holder.SnapshotNames("photos@nas-a") }

// hasLost reports whether any of the snapshots is gone.
func (p *thinnedPlace) hasLost(snapshots []string) bool {
	now := p.snapshots()
	return slices.ContainsFunc(snapshots, func(name string) bool { return !slices.Contains(now, name) })
}

// fill sends videos until the place has been thinned.
func (p *thinnedPlace) fill() {
	for before := p.snapshots(); !p.hasLost(before); {
		if p.version > 15 {
			p.source.T.Fatal("the place never fills")
		}
		before = p.snapshots()
		p.replaceVideo()
		p.source.Must("sync")
	}
	p.source.T.Logf("full after %d videos, with %d snapshots", p.version, len(p.snapshots()))
}

// wantWhole restores every snapshot that is left. Each must have its part, and the newest the present video.
func (p *thinnedPlace) wantWhole() {
	t := p.source.T
	t.Helper()
	hasPresent := false
	for _, name := range p.snapshots() {
		dir := filepath.Join(p.source.Pool.Path(), "restored")
		p.source.Must("restore", "photos", "--at", name, "--to", dir)
		_, version, _ := strings.Cut(lab.ReadText(t, filepath.Join(dir, "version")), " ")
		if part := lab.ReadText(t, filepath.Join(dir, "raw/version")); part != "photos/raw "+version {
			t.Errorf("snapshot %s has version %s, and its part has %q", name, version, part)
		}
		if version == fmt.Sprint(p.version) {
			lab.MustRun(t, "cmp", filepath.Join(dir, "raw/video"), p.path("raw/video"))
			hasPresent = true
		}
		lab.MustRun(t, "rm", "-r", dir)
	}
	if !hasPresent {
		t.Errorf("no snapshot has version %d", p.version)
	}
	p.check()
}

// keepWriting stands for a client that saves a file until stop is called.
func (p *thinnedPlace) keepWriting() (stop func()) {
	stopped := make(chan struct{})
	var client sync.WaitGroup
	client.Go(func() {
		for {
			select {
			case <-stopped:
				return
			case now := <-time.After(50 * time.Millisecond):
				if err := os.WriteFile(p.path("log"), []byte(now.String()), 0o600); err != nil {
					p.source.T.Error(err)
				}
			}
		}
	})
	stop = sync.OnceFunc(func() {
		close(stopped)
		client.Wait()
	})
	p.source.T.Cleanup(stop)
	return stop
}

// killWhileThinning kills the holder as soon as a run has deleted the first of the snapshots that it needs.
func (p *thinnedPlace) killWhileThinning() {
	deletions := func() int { return strings.Count(p.holder.Daemon().Log(), "snapshot pruned") }
	before := deletions()
	p.videoBytes *= 3
	p.replaceVideo()
	p.source.Must("task", "run", "photos/raw")
	for start := time.Now(); deletions() == before; time.Sleep(time.Millisecond) {
		if time.Since(start) > lab.Patience {
			p.source.T.Fatal("the run has deleted nothing")
		}
	}
	p.holder.Kill(syscall.SIGKILL)
	p.source.T.Logf("killed after %d deletions", deletions()-before)
	p.holder.Start()
}

//test:long
func TestThin_RealPlaces(t *testing.T) {
	for name, newPlace := range map[string]func(*testing.T) *thinnedPlace{"pool": newThinnedPool, "vault": newThinnedVault} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			a := p.source
			stopClient := p.keepWriting()
			p.fill()
			for range 2 {
				p.replaceVideo()
				a.Must("sync")
			}
			stopClient()
			a.Must("sync")
			p.wantWhole()
			a.Must("status", "--check")

			before := p.snapshots()
			for i := range 20 {
				lab.Fill(t, p.path(""), fmt.Sprint("doc", i), p.videoBytes/6)
			}
			for range 2 {
				if _, diag, code := a.Run("sync"); code == 0 || !strings.Contains(diag, "an alarm is open") || p.hasLost(before) {
					t.Fatalf("after ransomware, sync exits with %d, and %v became %v:\n%s", code, before, p.snapshots(), diag)
				}
			}
			a.Must("rollback", "photos", "--before-alarm", "--yes")
			a.Must("acknowledge", "--yes")
			a.Must("sync")

			p.killWhileThinning()
			a.Eventually(lab.Patience, "a sync", func() bool {
				_, _, code := a.Run("sync")
				return code == 0
			})
			p.wantWhole()
			if left := p.snapshots(); len(left) < 4 {
				t.Errorf("the kill has cost more history than the run needed: %v", left)
			}
		})
	}
}

//test:long
func TestThin_IgnoredFilesNeedNoRoom(t *testing.T) {
	t.Parallel()
	p := newThinnedVault(t)
	p.source.Must("protect", "--to", "usb", "--ignore", "*.iso", "--yes")
	p.fill()
	before := p.snapshots()
	lab.Fill(t, p.path("raw"), "new.iso", 4*p.videoBytes)
	p.videoBytes *= 2
	p.replaceVideo()
	p.source.Must("sync")
	if left := p.snapshots(); !p.hasLost(before) || len(left) < len(before)-2 {
		t.Errorf("a video of twice the size has turned %v into %v", before, left)
	}
	p.check()
}

//test:long
func TestThin_PausesAfterFreeingNothingEvenAcrossARestart(t *testing.T) {
	t.Parallel()
	p := newThinnedVault(t)
	a := p.source
	p.fill()
	held := p.dir + ".held"
	lab.MustRun(t, "cp", "--archive", "--link", p.dir+"/data", held) // like a snapshot of the vault's disk
	before := p.snapshots()
	p.videoBytes *= 2
	p.replaceVideo()
	if _, diag, code := a.Run("sync"); code == 0 || !p.hasLost(before) {
		t.Fatalf("sync exits with %d, and %v became %v:\n%s", code, before, p.snapshots(), diag)
	}

	before = p.snapshots()
	a.Kill(syscall.SIGKILL)
	a.Start()
	if _, diag, _ := a.Run("sync"); !strings.Contains(diag, "too little room") || p.hasLost(before) {
		t.Fatalf("after a restart, %v became %v:\n%s", before, p.snapshots(), diag)
	}

	lab.MustRun(t, "rm", "-r", held)
	a.Must("sync")
	p.check()
}

//test:long
func TestThin_IsOfferedOnlyIfItMakesRoom(t *testing.T) {
	for name, newPlace := range map[string]func(*testing.T) *thinnedPlace{"pool": newThinnedPool, "vault": newThinnedVault} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			a := p.source
			p.fill()
			policy := strings.Fields(a.Must("policy", "list", "--no-header"))[0]
			a.Must("policy", "edit", policy, "--when-full", "stop")
			before := p.snapshots()

			lab.Fill(t, p.path(""), "film", 13*p.videoBytes)
			_, diag, code := a.Run("sync")
			if code == 0 || !strings.Contains(diag, "photos has the most to copy") || strings.Contains(diag, "--when-full") {
				t.Fatalf("with a film that cannot fit, sync exits with %d:\n%s", code, diag)
			}
			lab.MustRun(t, "rm", p.path("film"))
			a.Must("sync")

			p.videoBytes *= 3
			p.replaceVideo()
			hint := "sudo btrmesh policy edit " + policy + " --when-full thin\n"
			if _, diag, code := a.Run("sync"); code == 0 || !strings.Contains(diag, hint) || p.hasLost(before) {
				t.Fatalf("with a video that can fit, sync exits with %d, and %v became %v:\n%s", code, before, p.snapshots(), diag)
			}
			if result := a.Must("policy", "edit", policy, "--when-full", "thin"); !strings.Contains(result, "which makes room") {
				t.Errorf("the edit says:\n%s", result)
			}
			a.Must("sync")
			p.wantWhole()
		})
	}
}
