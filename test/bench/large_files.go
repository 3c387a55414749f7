package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

const (
	filesPerFolder = 100
	changedFiles   = 10

	// Tiny files keep the set-up short. One larger file in each folder fills a vault's packs, which decide its memory.
	tinyFileBytes  = 200
	firstFileBytes = 150_000
)

// numberedFile is a file whose path and content follow from its number.
type numberedFile int

func (f numberedFile) path() string {
	folder := f / filesPerFolder
	return fmt.Sprintf("d%02d/d%02d/f%07d", folder/filesPerFolder, folder%filesPerFolder, f)
}

func (f numberedFile) content(version int) []byte {
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[:], uint64(f))
	binary.LittleEndian.PutUint64(seed[8:], uint64(version))
	size := tinyFileBytes
	if f%filesPerFolder == 0 {
		size = firstFileBytes
	}
	data := make([]byte, size)
	_, _ = rand.NewChaCha8(seed).Read(data) // always fills data, never fails
	return data
}

func (f numberedFile) write(share string, version int) error {
	return os.WriteFile(filepath.Join(share, f.path()), f.content(version), 0o644)
}

// check returns an error unless path has that version of the file.
func (f numberedFile) check(path string, version int) error {
	got, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if !bytes.Equal(got, f.content(version)) {
		return fmt.Errorf("%s is not version %d of %s", path, version, f.path())
	}
	return nil
}

// fileSet is the content of a large share.
type fileSet struct {
	count int
	round int // selects the changed files
}

// create writes version 0 of all files.
func (s fileSet) create(ctx context.Context, share string) error {
	for f := range numberedFile(s.count) {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if f%filesPerFolder == 0 {
			if err := os.MkdirAll(filepath.Join(share, filepath.Dir(f.path())), 0o755); err != nil {
				return err
			}
		}
		if err := f.write(share, 0); err != nil {
			return err
		}
	}
	return nil
}

// changed returns the files that the jobs change. They are spread evenly over the share.
func (s fileSet) changed() []numberedFile {
	step := s.count / changedFiles
	offset := (step/4 + s.round) % (step / 2) * 2 // even, so that the neighbours never change
	var files []numberedFile
	for i := range changedFiles {
		files = append(files, numberedFile(i*step+offset))
	}
	return files
}

func (s fileSet) changedPaths() []string {
	var paths []string
	for _, f := range s.changed() {
		paths = append(paths, f.path())
	}
	return paths
}

// rewrite gives the changed files another version.
func (s fileSet) rewrite(share string, version int) error {
	for _, f := range s.changed() {
		if err := f.write(share, version); err != nil {
			return err
		}
	}
	return nil
}

// remove deletes the changed files.
func (s fileSet) remove(share string) error {
	for _, path := range s.changedPaths() {
		if err := os.Remove(filepath.Join(share, path)); err != nil {
			return err
		}
	}
	return nil
}

// check returns an error unless the changed files have that version, and their neighbours still have the first.
func (s fileSet) check(share string, version int) error {
	for _, f := range s.changed() {
		if err := f.check(filepath.Join(share, f.path()), version); err != nil {
			return err
		}
		neighbour := f + 1
		if err := neighbour.check(filepath.Join(share, neighbour.path()), 0); err != nil {
			return err
		}
	}
	return nil
}

var numberedPath = regexp.MustCompile(`d\d+/d\d+/f\d+`)

// checkListed returns an error unless a text names exactly the changed files.
func (s fileSet) checkListed(text string) error {
	listed := numberedPath.FindAllString(text, -1)
	slices.Sort(listed)
	if !slices.Equal(slices.Compact(listed), s.changedPaths()) {
		return fmt.Errorf("want a list of %v, got:\n%s", s.changedPaths(), text)
	}
	return nil
}
