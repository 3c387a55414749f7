package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

const (
	deltaFile = "file"
	mixedSet  = "mixed" // the data set that measures compression
)

// deltaDatasets returns ways to change a file of 32 MiB times scale.
func deltaDatasets(scale float64) []dataset {
	size := max(1<<20, int(scale*(32<<20)))
	random := func() []byte { return randomData(1, size) }
	unrelated := func() []byte { return randomData(2, size) }
	text := func() []byte { return tableDump(size, false) }
	editedText := func() []byte { return tableDump(size, true) }
	rewrite := func(name, description string, before, after func() []byte) dataset {
		return dataset{name: name, description: description, version: 1, fill: save(before), change: save(after)}
	}
	compressed := rewrite("dump-zstd", "the same, compress=zstd on both sides", text, editedText)
	compressed.mount = "compress=zstd"
	return []dataset{
		rewrite("same", "rewritten with the same content", random, random),
		rewrite("blocks", "1% of the blocks replaced", random, func() []byte { return replaceBlocks(random()) }),
		rewrite("insertions", "ten insertions, 1% in total", random, func() []byte { return insertTen(random()) }),
		rewrite("dump", "text with 1% of the rows changed", text, editedText),
		compressed,
		rewrite("unrelated", "replaced by other random data", random, unrelated),
		{
			name: "many", description: "the same, in files of 128 KiB", version: 1,
			fill: savePieces(random), change: savePieces(unrelated),
		},
		rewrite(mixedSet, "new random data followed by text; btrmesh is limited to 10 MiB/s",
			func() []byte { return nil }, func() []byte { return append(random(), text()...) }),
		{
			name: "fallocate", description: "a file extended to 188 times its size by fallocate", version: 1,
			fill: save(func() []byte { return randomData(1, size/16) }), change: extend(int64(size) / 16 * 188),
		},
	}
}

// save returns a function that replaces the file by renaming a new one.
func save(content func() []byte) func(context.Context, string) error {
	return func(_ context.Context, dir string) error {
		return replaceFile(filepath.Join(dir, deltaFile), content())
	}
}

// savePieces is like save, but divides the content among files of 128 KiB.
func savePieces(content func() []byte) func(context.Context, string) error {
	return func(_ context.Context, dir string) error {
		for i, piece := range slices.Collect(slices.Chunk(content(), 128<<10)) {
			if err := replaceFile(filepath.Join(dir, fmt.Sprint(deltaFile, i)), piece); err != nil {
				return err
			}
		}
		return nil
	}
}

func replaceFile(path string, data []byte) error {
	if err := os.WriteFile(path+".new", data, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

func extend(size int64) func(context.Context, string) error {
	return func(_ context.Context, dir string) error {
		file, err := os.OpenFile(filepath.Join(dir, deltaFile), os.O_RDWR, 0)
		if err != nil {
			return err
		}
		return errors.Join(syscall.Fallocate(int(file.Fd()), 0, 0, size), file.Close())
	}
}

func randomData(seed byte, size int) []byte {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(data) // never fails
	return data
}

func replaceBlocks(data []byte) []byte {
	const block = 4096
	source, blocks := rand.NewChaCha8([32]byte{2}), len(data)/block
	for _, i := range rand.New(source).Perm(blocks)[:blocks/100] {
		_, _ = source.Read(data[i*block:][:block]) // never fails
	}
	return data
}

func insertTen(data []byte) []byte {
	rng, size := rand.New(rand.NewPCG(1, 0)), len(data)/1000
	for i := range byte(10) {
		data = slices.Insert(data, rng.IntN(len(data)), randomData(2+i, size)...)
	}
	return data
}

// tableDump returns about size bytes of SQL. The edited version differs in one row in a hundred.
func tableDump(size int, edited bool) (text []byte) {
	rng := rand.New(rand.NewPCG(1, 0))
	for row := 0; len(text) < size; row++ {
		status := "open"
		if rng.IntN(100) == 0 && edited {
			status = "shipped"
		}
		text = fmt.Appendf(text, "INSERT INTO orders VALUES (%d, 'customer-%d', '%x', %d, '%s');\n",
			row, rng.IntN(100_000), rng.Uint32(), rng.IntN(10_000), status)
	}
	return text
}
