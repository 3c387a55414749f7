package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"html"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"btrmesh/test/support/daemon"
	"btrmesh/test/support/previewtest"
)

// The grid of photos, and the memory that the daemon may use for it.
const (
	gridPhotos              = 60
	photoWidth, photoHeight = 6000, 4000
	maxGridBytes            = 400 << 20
)

var thumbnailSource = regexp.MustCompile(`<img src="(/files/thumbnail[^"]+)"`)

// photoKind is a data set of the pictures benchmark.
type photoKind struct {
	name     string
	generate func() []byte
}

func photoKinds() []photoKind {
	plain := func() []byte { return previewtest.JPEG(previewtest.Landscape(1, photoWidth, photoHeight)) }
	return []photoKind{
		{"embedded", func() []byte {
			thumbnail := previewtest.JPEG(previewtest.Landscape(1, 160, 107))
			return previewtest.WithExif(plain(), previewtest.Exif(binary.LittleEndian, 1, thumbnail))
		}},
		{"plain", plain},
		{"progressive", func() []byte { return previewtest.ProgressiveJPEG(photoWidth, photoHeight) }},
	}
}

// gridCost is the cost of one load of a grid.
type gridCost struct {
	took      time.Duration
	peakBytes int64
}

// benchPictures measures the peak memory of a daemon that serves a grid of thumbnails. It fails above maxGridBytes.
func benchPictures(ctx context.Context, o options, stdout, _ io.Writer) (err error) {
	site, err := newWorkspace(o.dir, 0.1)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, site.close()) }()
	program, err := daemon.Build(ctx)
	if err != nil {
		return err
	}
	count := max(int(gridPhotos*o.scale), 1)
	out := &table{w: stdout}
	out.line("%d photos of %d by %d pixels: the median time and the highest peak of %d runs", count, photoWidth, photoHeight, o.runs)
	out.line("%-12s %7s %-6s %8s %9s", "PHOTO", "MB", "FROM", "SECONDS", "PEAK MIB")
	var highest int64
	for _, kind := range photoKinds() {
		if o.only != "" && o.only != kind.name {
			continue
		}
		photo := kind.generate()
		for _, from := range []string{"pool", "vault"} {
			var seconds []float64
			var peaks []int64
			for range o.runs {
				cost, err := sampleGrid(ctx, site, program, grid{photo: photo, count: count, onlyInVault: from == "vault"})
				if err != nil {
					return fmt.Errorf("%s from a %s: %w", kind.name, from, err)
				}
				seconds = append(seconds, cost.took.Seconds())
				peaks = append(peaks, cost.peakBytes)
			}
			out.line("%-12s %7.1f %-6s %8.1f %9d", kind.name, float64(len(photo))/1e6, from, medianOf(seconds), slices.Max(peaks)>>20)
			highest = max(highest, slices.Max(peaks))
		}
	}
	if highest > maxGridBytes {
		return fmt.Errorf("the daemon used %d MiB, and the limit is %d", highest>>20, maxGridBytes>>20)
	}
	return out.err
}

// grid is a share with many links to one photo.
type grid struct {
	photo       []byte
	count       int
	onlyInVault bool // the photos are deleted, and no local snapshot has them
}

// sampleGrid loads a grid from a new daemon, which remembers no thumbnail.
func sampleGrid(ctx context.Context, site *workspace, program string, g grid) (cost gridCost, err error) {
	f := new(fleet)
	defer func() { err = errors.Join(err, f.close(ctx)) }()
	if err := f.open(ctx, site, program, "pictures", 1); err != nil {
		return cost, err
	}
	if err := f.addShares(0, 1, 1); err != nil {
		return cost, err
	}
	disk, err := site.newVolume("")
	if err != nil {
		return cost, err
	}
	f.volumes = append(f.volumes, disk) // it is closed after the daemon
	a := f.members[0]
	page, err := g.store(ctx, a, filepath.Join(disk.pool.Path(), "vault"))
	if err != nil {
		return cost, err
	}
	session, err := a.logIn(ctx)
	if err != nil {
		return cost, err
	}
	if err := resetPeakMemory(a.pid()); err != nil {
		return cost, err
	}
	began := time.Now()
	if err := g.load(ctx, session, page); err != nil {
		return cost, err
	}
	cost.took = time.Since(began)
	cost.peakBytes, err = peakMemory(a.pid())
	return cost, err
}

// store puts the photos into the share of a, copies it to a vault, and returns the page that shows them.
func (g grid) store(ctx context.Context, a *appliance, vault string) (page string, _ error) {
	name := func(i int) string { return filepath.Join(a.pool, numberedShare(0), fmt.Sprintf("IMG_%04d.JPG", i)) }
	if err := os.WriteFile(name(0), g.photo, 0o600); err != nil {
		return "", err
	}
	for i := 1; i < g.count; i++ {
		if err := os.Link(name(0), name(i)); err != nil {
			return "", err
		}
	}
	for _, command := range [][]string{
		{"vault", "add", "box", vault, "--key-file", filepath.Join(a.config.Dir, "key")},
		{"policy", "add", "all", "--all", "--to", "box", "--every", "1h", "--keep-source", "1"},
		{"replica", "guard", poolName + ":" + numberedShare(0), "off"}, // an alarm would pin the local snapshot
		{"sync"},
	} {
		if err := a.run(ctx, command...); err != nil {
			return "", err
		}
	}
	page = "/shares/" + numberedShare(0)
	if !g.onlyInVault {
		return page, nil
	}
	for i := range g.count {
		if err := os.Remove(name(i)); err != nil {
			return "", err
		}
	}
	if err := a.run(ctx, "sync"); err != nil {
		return "", err
	}
	return page + "?deleted=yes", wantOnlyInVault(ctx, a, name(0))
}

func wantOnlyInVault(ctx context.Context, a *appliance, file string) error {
	versions, err := a.output(ctx, "file", "versions", file, "--json")
	if err == nil && strings.Contains(string(versions), a.name+":"+poolName) {
		return fmt.Errorf("a local snapshot still has the photos: %s", versions)
	}
	return err
}

// load requests a page and then all its thumbnails at once, as a browser does over HTTP/2.
func (g grid) load(ctx context.Context, session *webSession, page string) error {
	content, err := session.get(ctx, page)
	if err != nil {
		return err
	}
	sources := thumbnailSource.FindAllStringSubmatch(content, -1)
	if len(sources) != g.count {
		return fmt.Errorf("the page has %d thumbnails instead of %d", len(sources), g.count)
	}
	requests, ctx := errgroup.WithContext(ctx)
	for _, source := range sources {
		requests.Go(func() error {
			thumbnail, err := session.get(ctx, html.UnescapeString(source[1]))
			if err == nil && !strings.HasPrefix(thumbnail, "\xff\xd8") {
				return fmt.Errorf("%s has no preview", source[1])
			}
			return err
		})
	}
	return requests.Wait()
}
