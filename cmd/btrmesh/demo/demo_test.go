package demo

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/btrfs/image"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// sampleTree creates a small tree with every file type that needs no privileges.
func sampleTree(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, d := range []string{"empty", "docs/deep"} {
		must(t, os.MkdirAll(filepath.Join(dir, d), 0o755))
	}
	for name, text := range map[string]string{"a": "alpha", "docs/b": strings.Repeat("b", 5000), "docs/deep/c": ""} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o640))
	}
	must(t, os.Symlink("../a", filepath.Join(dir, "docs/link")))
	must(t, syscall.Mkfifo(filepath.Join(dir, "pipe"), 0o600))
	return dir
}

func read(t *testing.T, dir string, limit int64) (tree, []string) {
	t.Helper()
	got, err := readTree(t.Context(), dir, limit)
	must(t, err)
	var names []string
	for _, f := range got.files {
		names = append(names, f.path)
	}
	return got, names
}

func digestOf(t *testing.T, dir string) string {
	t.Helper()
	got, _ := read(t, dir, 0)
	sum, err := got.digest(t.Context())
	must(t, err)
	return sum
}

func TestReadTree_ListsSupportedTypes(t *testing.T) {
	dir := sampleTree(t)
	got, names := read(t, dir, 0)
	if want := []string{
		".", "a", "docs", "docs/b", "docs/deep", "docs/deep/c", "docs/link",
		"empty",
	}; !slices.Equal(names, want) || got.bytes != 5005 {
		t.Errorf("%q with %d bytes, want %q", names, got.bytes, want)
	}
	if got, names := read(t, dir, 100); !slices.Equal(names, []string{".", "a", "docs"}) || got.bytes != 5 {
		t.Errorf("up to 100 bytes: %q with %d", names, got.bytes)
	}
}

func TestTree_CopyMatches(t *testing.T) {
	from, to := sampleTree(t), t.TempDir()
	source, want := read(t, from, 0)
	must(t, source.copyTo(t.Context(), to))
	copied, got := read(t, to, 0)
	if !slices.Equal(got, want) || copied.bytes != source.bytes {
		t.Errorf("the copy is %q, the tree %q", got, want)
	}
	text, err := os.ReadFile(filepath.Join(to, "docs/link")) // through the link
	if err != nil || string(text) != "alpha" {
		t.Errorf("%q, %v", text, err)
	}
}

func TestTree_CopyHandlesDeletionAndCancellation(t *testing.T) {
	dir := sampleTree(t)
	source, _ := read(t, dir, 0)
	must(t, os.RemoveAll(filepath.Join(dir, "docs")))
	must(t, source.copyTo(t.Context(), t.TempDir()))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := source.copyTo(ctx, t.TempDir()); !errors.Is(err, context.Canceled) {
		t.Errorf("it ended with %v", err)
	}
}

func TestReadTree_MissingDirectory(t *testing.T) {
	dir := sampleTree(t)
	if _, err := readTree(t.Context(), filepath.Join(dir, "gone"), 0); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("none: %v", err)
	}
	if _, err := readTree(t.Context(), filepath.Join(dir, "a"), 0); !errors.Is(err, syscall.ENOTDIR) {
		t.Errorf("a file: %v", err)
	}
}

func TestTree_DigestDetectsChanges(t *testing.T) {
	for name, change := range map[string]func(in func(string) string) error{
		"content": func(in func(string) string) error { return os.WriteFile(in("a"), []byte("alphA"), 0o640) },
		"mode":    func(in func(string) string) error { return os.Chmod(in("a"), 0o600) },
		"mtime":   func(in func(string) string) error { return os.Chtimes(in("a"), time.Time{}, time.Unix(1, 2)) },
		"name":    func(in func(string) string) error { return os.Rename(in("empty"), in("emptY")) },
		"missing": func(in func(string) string) error { return os.Remove(in("empty")) },
		"link":    func(in func(string) string) error { return os.Symlink("../b", in("docs/link")) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := sampleTree(t)
			in := func(name string) string { return filepath.Join(dir, name) }
			old := time.Unix(1e9, 0)
			settle := func() { // fix all times except the file time under test
				for _, d := range []string{"docs", "."} {
					must(t, os.Chtimes(in(d), old, old))
				}
			}
			if name != "mtime" {
				must(t, os.Chtimes(in("a"), old, old))
			}
			if name == "link" {
				must(t, os.Remove(in("docs/link")))
				must(t, os.Symlink("../a", in("docs/link")))
			}
			settle()
			before := digestOf(t, dir)
			if name == "link" {
				must(t, os.Remove(in("docs/link")))
			}
			must(t, change(in))
			if name == "content" {
				must(t, os.Chtimes(in("a"), old, old))
			}
			settle()
			if digestOf(t, dir) == before {
				t.Error("the digest is the same")
			}
		})
	}
}

func TestMakeWorkDir_RequiresEmptyDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new")
	for range 2 { // new, then empty
		if got, err := makeWorkDir(dir); err != nil || got != dir {
			t.Fatalf("got %s (%v)", got, err)
		}
	}
	must(t, os.WriteFile(filepath.Join(dir, "mine"), nil, 0o600))
	if _, err := makeWorkDir(dir); err == nil {
		t.Error("a directory in use was taken")
	}
}

func TestCheckFree_RejectsSmallDisk(t *testing.T) {
	d := demo{dir: t.TempDir()}
	e, ok := errors.AsType[*problem.Error](d.checkFree(tree{}, 1<<60))
	if !ok || e.Code != codeNoSpace || !strings.Contains(e.Msg.String(), "1.0 EiB") {
		t.Errorf("an exbibyte: %+v", e)
	}
	must(t, d.checkFree(tree{}, 1))
}

func TestDemo_ReportsCause(t *testing.T) {
	exited, died := errors.New("exit status 1"), problem.Errorf(codeFailed, "the daemon of nas-b failed.")
	busy := &appliance{stop: func() error { return errors.New("still running") }, mounted: new(image.Mounted)}
	for name, c := range map[string]struct {
		cause, err error
		left       []*appliance
		want       string
	}{
		"well":                             {nil, nil, nil, ""},
		"a command failed":                 {nil, exited, nil, "the demo failed: exit status 1."},
		"a daemon died":                    {died, exited, nil, died.Msg.String()},
		"a daemon died during the visit":   {died, nil, nil, died.Msg.String()},
		"interrupted":                      {errors.New("interrupt signal received"), exited, nil, "interrupted."},
		"the end of the visit":             {errors.New("interrupt signal received"), nil, nil, ""},
		"something is left":                {nil, nil, []*appliance{busy}, "the demo failed: still running"},
		"something is left, and it failed": {nil, died, []*appliance{busy}, died.Msg.String() + "\ncleanup also failed: still running"},
	} {
		ctx, cancel := context.WithCancelCause(t.Context())
		if c.cause != nil {
			cancel(c.cause)
		}
		d := demo{dir: t.TempDir(), appliances: c.left}
		err, got := d.end(ctx, c.err), ""
		if err != nil {
			e := problem.AsError(err)
			got = strings.Join(append([]string{e.Msg.String()}, phrase.Strings(e.Facts)...), "\n")
		}
		if !strings.HasPrefix(got, c.want) || (c.want == "") != (err == nil) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		cancel(nil)
	}
}

func TestNewestOK_RequiresBothSides(t *testing.T) {
	ok := []control.Run{
		{Number: 3, Result: control.ResultUnchanged},
		{Number: 2, Result: control.ResultOK},
		{Number: 1, Result: control.ResultOK},
	}
	run, err := newestOK(ok, []control.Run{{Number: 2, Result: control.ResultOK}})
	if err != nil || run.Number != 2 {
		t.Errorf("got run %d (%v)", run.Number, err)
	}
	for name, c := range map[string]struct {
		sent     []control.Run
		received []control.Run
	}{
		"not at the target":    {ok, []control.Run{{Number: 1, Result: control.ResultOK}}},
		"failed at the target": {ok, []control.Run{{Number: 2, Result: control.ResultFailed}}},
		"nothing was sent":     {ok[:1], nil},
		"an earlier failure": {
			append(slices.Clone(ok), control.Run{Result: control.ResultFailed}),
			[]control.Run{{Number: 2, Result: control.ResultOK}},
		},
	} {
		if _, err := newestOK(c.sent, c.received); err == nil {
			t.Errorf("%s: it was believed", name)
		}
	}
}
