package browse

import (
	"context"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"btrmesh/btrfs/filetree"
	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
)

// link is a remote store that counts the data it delivers, and breaks after a number of bytes.
type link struct {
	Store
	delivered, breakAt int64 // 0: never
	onBreak            func()
	noDigests          bool
}

func (l *link) Read(ctx context.Context, q ReadQuery, sink filetree.Sink) error {
	return l.Store.Read(ctx, q, linkSink{sink, l})
}

func (l *link) Stat(ctx context.Context, q StatQuery) ([]Match, error) {
	if q.Digest && l.noDigests {
		return nil, io.ErrClosedPipe
	}
	return l.Store.Stat(ctx, q)
}

type linkSink struct {
	filetree.Sink
	*link
}

func (s linkSink) Stub(name string) error { return filetree.ReportStub(s.Sink, name) }

func (s linkSink) Data(c filetree.Chunk) error {
	if s.breakAt > 0 && s.delivered >= s.breakAt {
		if s.onBreak != nil {
			s.onBreak()
		}
		return io.ErrClosedPipe
	}
	s.delivered += int64(len(c.Bytes))
	return s.Sink.Data(filetree.Chunk{Offset: c.Offset, Bytes: c.Bytes})
}

// restoreOver restores through l and returns the last report.
func (f *fixture) restoreOver(ctx context.Context, l *link, req fileapi.RestoreFile) (last fileapi.FileRestore, err error) {
	l.Store = f.local
	f.Shares[0].Locations = func(context.Context) []Location {
		return []Location{{Appliance: "nas-b", Pool: "tank", Store: l, Remote: true}}
	}
	err = f.Restore(ctx, req, func(status fileapi.FileRestore) error {
		last = status
		return nil
	})
	return last, err
}

const mib = 1 << 20

// largeFiles has two files with 4 MiB of data each.
const largeFiles = `mkdir d; cd d; echo small >c; for name in a b; do head -c 4M /dev/urandom >$name; truncate -s 32M $name; done; ln a z`

func (f *fixture) wantRestored(name, at string) {
	f.t.Helper()
	f.shell(f.dirs[f.local.snapshots[0].Origin], "diff -r "+name+" "+at)
	if left := f.shell(filepath.Dir(at), "find . -name '.btrmesh-restore-*'"); left != "" {
		f.t.Errorf("the restore left %s", left)
	}
}

//test:full
func TestRestore_ContinuesAfterInterruption(t *testing.T) {
	for name, c := range map[string]struct {
		path, live           string
		breakAt, wantFetched int64
		cancel, over         bool
	}{
		"a file":        {path: "d/a", breakAt: 3 * mib, wantFetched: mib},
		"Ctrl-C":        {path: "d/a", breakAt: 3 * mib, wantFetched: mib, cancel: true},
		"a directory":   {path: "d", breakAt: 6 * mib, wantFetched: 2*mib + 6},
		"over live":     {path: "d", live: "mkdir d; echo live >d/a", over: true, breakAt: 6 * mib, wantFetched: 2*mib + 6},
		"missing files": {path: "d", live: "mkdir d; ln -s a d/z", breakAt: 6 * mib, wantFetched: 2*mib + 6},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, largeFiles)
			f.shell(f.share, c.live)
			req := fileapi.RestoreFile{Path: "photos/" + c.path, Overwrite: c.over, Force: c.over}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			broken := &link{breakAt: c.breakAt}
			if c.cancel {
				broken.onBreak = cancel
			}
			if _, err := f.restoreOver(ctx, broken, req); err == nil {
				t.Fatal("the interrupted restore succeeded")
			}
			f.shell(f.share, "test ! -e d/b")
			whole := &link{}
			result, err := f.restoreOver(t.Context(), whole, req)
			if err != nil || whole.delivered != c.wantFetched || result.ResumedBytes == 0 {
				t.Errorf("fetched %d bytes, want %d; %+v, %v", whole.delivered, c.wantFetched, result, err)
			}
			f.wantRestored(c.path, filepath.Join(f.share, c.path))
		})
	}
}

func TestRestore_VerifiesKeptData(t *testing.T) {
	f := newFixture(t, largeFiles)
	req := fileapi.RestoreFile{Path: "photos/d/a", To: f.share + "/a"}
	_, err := f.restoreOver(t.Context(), &link{breakAt: 3 * mib}, req)
	if err == nil || !strings.Contains(problem.AsError(err).Text(), "3.0 MiB is kept in .btrmesh-restore-kept") {
		t.Fatalf("error is %v", err)
	}
	if _, err := f.restoreOver(t.Context(), &link{noDigests: true}, req); err == nil {
		t.Error("a file was restored without a checksum")
	}
	f.shell(f.share, `test ! -e a; printf damage | dd of="$(echo .btrmesh-restore-kept*/*)" bs=1 seek=5000 conv=notrunc`)
	result, err := f.restoreOver(t.Context(), &link{}, req)
	if err != nil || result.ResumedBytes != 0 || len(result.Warnings) != 1 {
		t.Errorf("result is %+v, %v", result, err)
	}
	f.wantRestored("d/a", f.share+"/a")
}

func TestRestore_IgnoresKeptDataOfOtherVersion(t *testing.T) {
	f := newFixture(t, largeFiles, largeFiles+"; touch -d tomorrow a")
	if _, err := f.restoreOver(t.Context(), &link{breakAt: 3 * mib}, fileapi.RestoreFile{Path: "photos/d/a"}); err == nil {
		t.Fatal("the interrupted restore succeeded")
	}
	whole := &link{}
	if _, err := f.restoreOver(t.Context(), whole, fileapi.RestoreFile{Path: "photos/d/a", At: "20261201T120000Z"}); err != nil {
		t.Fatal(err)
	}
	if whole.delivered != 4*mib {
		t.Errorf("fetched %d bytes", whole.delivered)
	}
	f.wantRestored("d/a", f.share+"/d/a")
}
