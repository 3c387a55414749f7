package lab

import (
	cryptorand "crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"btrmesh/test/support/btrfstest"
)

func ReadText(tb testing.TB, path string) string {
	tb.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		tb.Fatal(err)
	}
	return string(text)
}

// Document is a file that is saved by renaming a new version.
type Document struct {
	T    *testing.T
	Path string
	Data []byte
}

func NewDocument(t *testing.T, share string) *Document {
	t.Helper()
	d := &Document{T: t, Path: filepath.Join(share, "document"), Data: make([]byte, 2<<20)}
	_, _ = rand.NewChaCha8([32]byte{'d'}).Read(d.Data) // never fails
	d.Save()
	return d
}

func (d *Document) Save() {
	d.T.Helper()
	if err := errors.Join(os.WriteFile(d.Path+".new", d.Data, 0o600), os.Rename(d.Path+".new", d.Path)); err != nil {
		d.T.Fatal(err)
	}
}

// FillUp writes to the appliance's pool until it is full. The returned function frees the space.
func (a *Appliance) FillUp(name string) (empty func()) {
	a.T.Helper()
	path := filepath.Join(a.Pool.Path(), name)
	if err := os.Mkdir(path, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		a.T.Fatal(err)
	}
	f, err := os.Create(filepath.Join(path, "data"))
	if err != nil {
		a.T.Fatal(err)
	}
	for size := 1 << 20; size >= 4096; size /= 16 {
		block := []byte(strings.Repeat("0123456789abcdef", size/16))
		for err = nil; err == nil; {
			_, err = f.Write(block)
		}
	}
	if !errors.Is(err, syscall.ENOSPC) {
		a.T.Fatal(err)
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		a.T.Fatal(err)
	}
	return func() {
		if err := errors.Join(os.RemoveAll(path), a.Pool.SyncFS()); err != nil {
			a.T.Fatal(err)
		}
	}
}

func Mutate(t *testing.T, dir string, seed uint64, ops int) {
	t.Helper()
	if err := btrfstest.Mutate(dir, seed, ops); err != nil {
		t.Fatal(err)
	}
}

// Fill writes an incompressible file. It rounds size down to whole MiB, but writes at least 1 MiB.
func Fill(tb testing.TB, dir, name string, size int) {
	tb.Helper()
	f, err := os.Create(filepath.Join(dir, name))
	if err != nil {
		tb.Fatal(err)
	}
	block := make([]byte, 1<<20)
	for range max(1, size>>20) {
		for word := range slices.Chunk(block, 8) { // several times faster than the kernel's generator
			binary.LittleEndian.PutUint64(word, rand.Uint64())
		}
		if _, err := f.Write(block); err != nil {
			tb.Fatal(err)
		}
	}
	if err := f.Close(); err != nil {
		tb.Fatal(err)
	}
}

const (
	attackedFiles = 40
	AttackedBytes = attackedFiles << 20
)

func FillDocuments(tb testing.TB, dir, suffix string) {
	tb.Helper()
	for i := range attackedFiles {
		if err := os.RemoveAll(filepath.Join(dir, fmt.Sprint("doc", i))); err != nil {
			tb.Fatal(err)
		}
		Fill(tb, dir, fmt.Sprint("doc", i, suffix), 1<<20)
	}
}

// InPool runs a script in the pool of a.
func (a *Appliance) InPool(script string) {
	a.T.Helper()
	MustRun(a.T, "bash", "-exc", `cd "$0"; `+script, a.Pool.Path())
}

func WriteRandom(t *testing.T, path string, size int) {
	t.Helper()
	content := make([]byte, size)
	_, _ = cryptorand.Read(content) // never fails
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
}
