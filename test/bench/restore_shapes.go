package main

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// shape is a kind of share from which files are deleted.
type shape struct {
	name  string
	count int // of its files at the larger size; the smaller has a tenth
	bytes int // of each
	// isSingle joins the files into one.
	isSingle bool
	// names returns the names of file i, which are hard links to each other.
	names func(i int) []string
	// history returns the number of further snapshots before the deletion. It may be nil.
	history func(count int) int
}

const tinyFile = 600 // bytes

func inFolders(i int) []string { return []string{fmt.Sprintf("%d/%d/%d", i/1000, i/10, i)} }

func shapes() []shape {
	const filesPerLevel, linksPerFile = 10, 5
	return []shape{
		{name: "folders", count: 20_000, bytes: tinyFile, names: inFolders},
		{name: "flat", count: 20_000, bytes: tinyFile, names: func(i int) []string { return []string{fmt.Sprint("all/", i)} }},
		{name: "deep", count: 4000, bytes: tinyFile, names: func(i int) []string {
			return []string{fmt.Sprint(strings.Repeat("d/", i/filesPerLevel), i)}
		}},
		{name: "links", count: 1000, bytes: tinyFile, names: func(i int) (names []string) {
			for n := range linksPerFile {
				names = append(names, fmt.Sprintf("%d/%d", n, i))
			}
			return names
		}},
		{name: "large", count: 100, bytes: 8 << 20, names: inFolders},
		{name: "single", count: 1000, bytes: 1 << 20, isSingle: true, names: inFolders},
		{name: "history", count: 2000, bytes: tinyFile, names: inFolders, history: func(count int) int { return count * 3 / 20 }},
	}
}

// files returns the number of files for a count, and the bytes of each.
func (s shape) files(count int) (files, bytes int) {
	if s.isSingle {
		return 1, count * s.bytes
	}
	return count, s.bytes
}

// create writes count files into a share.
func (s shape) create(share string, count int) error {
	count, size := s.files(count)
	content := make([]byte, size)
	for i := range count {
		rand.Read(content)
		var first string
		for _, name := range s.names(i) {
			name = filepath.Join(share, name)
			err := os.MkdirAll(filepath.Dir(name), 0o755)
			switch {
			case err != nil:
			case first == "":
				first = name
				err = os.WriteFile(name, content, 0o644)
			default:
				err = os.Link(first, name)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// lose deletes every tenth file, with all its names.
func (s shape) lose(share string, count int) error {
	count, _ = s.files(count)
	for i := 0; i < count; i += 10 {
		for _, name := range s.names(i) {
			if err := os.Remove(filepath.Join(share, name)); err != nil {
				return err
			}
		}
	}
	return nil
}
