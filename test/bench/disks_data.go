package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
)

// diskBytes is the size of each modelled disk. Seeks take longer the larger a fraction of it they cross.
const diskBytes = 12 << 30

// filmName is a file outside the shares, for a client to read.
const filmName = "film.mp4"

// household writes shares as a family would. Each month adds an album, a project of small files and a video, and saves
// documents into folders that exist already. The files of such a folder are therefore scattered over the disk.
type household struct {
	name   string
	factor int // multiplies the number of small files, and divides their sizes
	months int
}

var householdShares = []string{"documents", "home", "photos", "videos"}

func households(scale float64) []household {
	months := max(int(30*scale), 1)
	return []household{{"household", 1, months}, {"many-files", 10, months}}
}

// createImage makes an image of a data disk with all months.
func (h household) createImage(ctx context.Context, image string) (err error) {
	if err := formatImage(ctx, image, "mkfs.btrfs"); err != nil {
		return err
	}
	var undo teardown
	defer func() { err = errors.Join(err, undo.close()) }()
	dir := image + ".mount"
	if err := mountAt(ctx, image, dir, "loop,nossd", &undo); err != nil {
		return err
	}
	for _, share := range householdShares {
		if err := runTool(ctx, "btrfs", "subvolume", "create", filepath.Join(dir, share)); err != nil {
			return err
		}
	}
	for month := range h.months {
		if err := h.addMonth(ctx, dir, month); err != nil {
			return err
		}
	}
	return saveRandom(filepath.Join(dir, filmName), int64(h.months)*10_000_000, rand.NewChaCha8([32]byte{}))
}

// addMonth writes the files of one month to the disk.
func (h household) addMonth(ctx context.Context, pool string, month int) error {
	data := rand.NewChaCha8([32]byte{1, byte(month)})
	random := rand.New(data)
	type kind struct {
		count, minSize, maxSize int
		path                    func(i int) string
	}
	for _, k := range []kind{
		{5, 1_000_000, 3_000_000, func(i int) string { return fmt.Sprintf("photos/%02d/IMG_%04d.jpg", month, i) }},
		{200 * h.factor, 500 / h.factor, 20_000 / h.factor, func(i int) string {
			return fmt.Sprintf("home/project-%02d/src%d/%x.c", month, i/20, random.Uint64())
		}},
		{150 * h.factor, 5_000 / h.factor, 60_000 / h.factor, func(int) string {
			return fmt.Sprintf("documents/topic-%d/%x.pdf", random.IntN(60), random.Uint64())
		}},
		{1, 10_000_000, 10_000_000, func(int) string { return fmt.Sprintf("videos/%02d.mp4", month) }},
	} {
		for i := range k.count {
			size := k.minSize + random.IntN(k.maxSize-k.minSize+1)
			if err := saveRandom(filepath.Join(pool, k.path(i)), int64(size), data); err != nil {
				return err
			}
		}
	}
	return runTool(ctx, "sync", "--file-system", pool)
}

func saveRandom(path string, size int64, data io.Reader) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.CopyN(file, data, size)
	return errors.Join(err, file.Close())
}

// formatImage creates an empty file system in a new sparse file.
func formatImage(ctx context.Context, image, mkfs string, options ...string) error {
	if err := os.WriteFile(image, nil, 0o600); err != nil {
		return err
	}
	if err := os.Truncate(image, diskBytes); err != nil {
		return err
	}
	return runTool(ctx, mkfs, append(options, image)...)
}
