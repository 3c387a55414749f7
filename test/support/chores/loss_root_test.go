//go:build root

package chores_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"btrmesh/btrfs"
	"btrmesh/btrfs/inplace"
	"btrmesh/internal/ignore"
)

func TestCountLosses_CountsOnlyLostContent(t *testing.T) {
	noise := make([]byte, 5000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // it cannot fail
	noiseFile := filepath.Join(t.TempDir(), "noise")
	must(t, os.WriteFile(noiseFile, noise, 0o600))
	d := newDisk(t)
	base := d.subvolume(t, "", false)
	shell(t, base, `mkdir -p docs/sub dup .recycle/old
		for i in 1 2 3; do seq $i 999 | tee docs/$i docs/sub/$i dup/$i >.recycle/old/$i; done`)
	for _, c := range []struct {
		name, script    string
		lost, scrambled int64
	}{
		{"into a bin", `mv docs/[123] .recycle`, 3, 0},
		{"a folder into a bin", `mkdir .Trash-1000; mv docs .Trash-1000`, 6, 0},
		{"a folder becomes a bin", `mv docs .stversions`, 6, 0},
		{"edited on the way", `echo more >>docs/1; mv docs .recycle`, 6, 0},
		{"saved from a folder in a bin", `mv docs/sub .; mv docs .recycle`, 3, 0},
		{"encrypted beside a bin", fmt.Sprintf(`for f in docs/[123]; do cp %q $f.locked; mv $f .recycle; done`, noiseFile), 3, 3},
		{"a bin is emptied", `rm -r .recycle/old`, 0, 0},
		{"a bin is overwritten", `echo new | tee .recycle/old/*`, 0, 0},
		{"duplicates become links", `for i in 1 2 3; do touch docs/$i; ln -f docs/$i dup/$i; done`, 0, 0},
		{"other content becomes a link", `tr 1 2 <docs/1 >other; ln -f other dup/1`, 1, 0},
		{"restored files", `for f in docs/[123]; do cp -p $f new; mv new $f; done`, 0, 0},
		{"a restored folder", `cp -a --reflink=never docs new; rm -r docs; mv new docs`, 0, 0},
	} {
		share := d.subvolume(t, base, false)
		before := d.snapshot(t, share)
		shell(t, share, c.script)
		r := btrfs.CountRequest{Before: before, After: d.snapshot(t, share)}
		if lost, found := d.lost(t, r), d.sample(t, r); lost != c.lost || found.Scrambled != c.scrambled {
			t.Errorf("%s: lost %d with %+v, want %d with %d scrambled", c.name, lost, found, c.lost, c.scrambled)
		}
	}
}

func TestCountLosses_OmitsFilesThatEveryPlaceIgnores(t *testing.T) {
	d := newDisk(t)
	share := d.subvolume(t, "", false)
	shell(t, share, fmt.Sprintf(`mkdir modules cache forged; touch modules/a cache/b forged/c forged/CACHEDIR.TAG moved
		echo %q >cache/CACHEDIR.TAG`, ignore.CacheSignature))
	r := btrfs.LossRequest{Before: d.snapshot(t, share)}
	shell(t, share, `rm modules/a cache/b forged/c; mv moved modules`)
	r.After = d.snapshot(t, share)
	both := ignore.Filter{Patterns: "modules", Caches: true}
	for _, c := range []struct {
		places []ignore.Filter
		want   int64
	}{{nil, 3}, {[]ignore.Filter{both}, 2}, {[]ignore.Filter{both, {Patterns: "modules"}}, 3}, {[]ignore.Filter{both, {}}, 3}} {
		r.Ignored = c.places
		if losses, err := d.CountLosses(t.Context(), r); err != nil || losses.Lost != c.want {
			t.Errorf("with %v: %+v, %v, want %d lost", c.places, losses, err, c.want)
		}
	}
}

func TestRevert_KeepsReadableNewFiles(t *testing.T) {
	d := newDisk(t)
	dir := d.subvolume(t, "", false)
	shell(t, dir, `mkdir docs; seq 999 | tee docs/attacked docs/binned >docs/renamed`)
	good := d.snapshot(t, dir)
	noise := make([]byte, 5000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // it cannot fail
	shell(t, dir, `mkdir -p .recycle new/sub locked; rm docs/attacked; mv docs/renamed docs/other; cp docs/binned .recycle; rm docs/binned
		seq 500 | tee docs/letter >new/sub/letter`)
	for _, name := range []string{"docs/attacked.locked", "new/a", "locked/b"} {
		must(t, os.WriteFile(filepath.Join(dir, name), noise, 0o600))
	}
	share, err := d.Share(t.Context(), filepath.Base(dir))
	must(t, err)
	r := inplace.RevertRequest{Share: share, To: good, KeepsReadable: true, Saved: d.snapshot(t, dir)}
	_, err = inplace.On(d.Pool).Revert(t.Context(), r)
	must(t, err)
	shell(t, dir, `find . -mindepth 1 | sort | xargs | tee /dev/stderr |
		grep -qx './docs ./docs/attacked ./docs/binned ./docs/letter ./docs/renamed ./new ./new/sub ./new/sub/letter'
		seq 500 | cmp - new/sub/letter; seq 999 | cmp - docs/attacked`)
}
