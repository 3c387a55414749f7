package chores

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
)

// Attack imitates ransomware by replacing data with random bytes. Nothing is encrypted, so use it only on test files.
type Attack struct {
	Name string
	// LeavesEvidence is false for an attack that only the count of lost files reveals.
	LeavesEvidence bool

	damage func(name string, size int, r *rand.Rand) error
}

// Apply damages the given files.
func (a Attack) Apply(paths []string) error {
	r := seeded(len(paths))
	for _, name := range paths {
		info, err := os.Stat(name)
		if err != nil {
			return err
		}
		if err := a.damage(name, int(info.Size()), r); err != nil {
			return fmt.Errorf("%s: %w", a.Name, err)
		}
	}
	return nil
}

const page = 4096

// Attacks returns the seven imitated attacks.
func Attacks() []Attack {
	return []Attack{
		{"in place", true, overwriting(func(int) bool { return true })},
		{"only the first 4 KiB", true, func(name string, size int, r *rand.Rand) error {
			return overwrite(name, randomBytes(r, min(size, page)))
		}},
		{"new ending with header and footer", true, func(name string, size int, r *rand.Rand) error {
			header := fmt.Appendf(nil, "LOCKED\x00\x01%024d", size)
			return replace(name, name+".locked", slices.Concat(header, randomBytes(r, size+256), []byte("END OF KEY")))
		}},
		{"random names", true, func(name string, size int, r *rand.Rand) error {
			const block = 16
			return replace(name, filepath.Join(filepath.Dir(name), fmt.Sprintf("%016x", r.Uint64())), randomBytes(r, size+block-size%block))
		}},
		{"the first five bytes stay", true, overwriting(func(offset int) bool { return offset >= 5 })},
		{"every other 16 bytes stay", false, overwriting(func(offset int) bool { return offset/16%2 == 0 })},
		{"the first 4 KiB stay", false, overwriting(func(offset int) bool { return offset >= page })},
	}
}

// overwriting returns an attack on some bytes of a file.
func overwriting(isHit func(offset int) bool) func(string, int, *rand.Rand) error {
	return func(name string, _ int, r *rand.Rand) error {
		data, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		for i := range data {
			if isHit(i) {
				data[i] = byte(r.Uint32())
			}
		}
		return overwrite(name, data)
	}
}

// overwrite writes to the start of a file without truncating it.
func overwrite(name string, data []byte) error {
	file, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = file.Write(data)
	return errors.Join(err, file.Close())
}

func replace(old, name string, data []byte) error {
	if err := os.WriteFile(name, data, 0o644); err != nil {
		return err
	}
	return os.Remove(old)
}
