package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// ledger is a file with the results of all runs of one source tree. Each line has a test's seconds, CPU seconds, verdict
// and label, separated by tabs. The last line of a label counts, so the ledgers of several machines can be concatenated.
type ledger struct {
	path     string
	verdicts map[string]verdict // by label, when the ledger was opened
}

// openLedger reads the ledger of the source in the working directory. The long forms of the tests have their own.
func openLedger(isLong bool) (ledger, error) {
	name, err := hashSource(os.DirFS("."))
	if err != nil {
		return ledger{}, fmt.Errorf("hash the source: %w", err)
	}
	if isLong {
		name += "-long"
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return ledger{}, err
	}
	l := ledger{path: filepath.Join(cache, "btrmesh-results", name+".tsv"), verdicts: map[string]verdict{}}
	text, err := os.ReadFile(l.path)
	if errors.Is(err, fs.ErrNotExist) {
		return l, os.MkdirAll(filepath.Dir(l.path), 0o755)
	}
	if err != nil {
		return ledger{}, err
	}
	for line := range strings.Lines(string(text)) {
		line, isComplete := strings.CutSuffix(line, "\n")
		if !isComplete { // a power failure has cut it short
			return l, l.write("\n")
		}
		if fields := strings.Split(line, "\t"); len(fields) == 4 {
			l.verdicts[fields[3]] = verdict(fields[2])
		}
	}
	return l, nil
}

// remaining returns jobs for the tests that have failed or have no result, and the verdicts on the others.
func (l ledger) remaining(jobs []job) (pending []job, earlier []verdict) {
	completed, pending := partition(jobs, func(j job, name string) bool {
		return slices.Contains([]verdict{passed, knownFailure, omitted}, l.verdicts[j.label(name)])
	})
	for _, j := range completed {
		for _, name := range j.tests {
			earlier = append(earlier, l.verdicts[j.label(name)])
		}
	}
	return pending, earlier
}

func (l ledger) record(done result) error {
	var lines strings.Builder
	for _, o := range done.outcomes {
		fmt.Fprintf(&lines, "%.2f\t%.2f\t%s\t%s\n", o.seconds, o.cpu.Seconds(), o.verdict, done.label(o.name))
	}
	return l.write(lines.String())
}

// write appends text in one system call, so that concurrent runs can share the file.
func (l ledger) write(text string) error {
	file, err := os.OpenFile(l.path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	if _, err := file.WriteString(text); err != nil {
		_ = file.Close() // the first error explains the failure
		return err
	}
	return file.Close()
}

// notSource lists the paths at which git and the scripts write into a checkout.
var notSource = []string{".git", "btrmesh", "dist", "test/out"}

// hashSource returns a hash of the names and contents of the source files. It needs no git, and includes uncommitted changes.
func hashSource(tree fs.FS) (string, error) {
	var list []byte
	err := fs.WalkDir(tree, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		isSource := !slices.Contains(notSource, path)
		if !isSource && entry.IsDir() {
			return fs.SkipDir
		}
		if !isSource || !entry.Type().IsRegular() {
			return nil
		}
		content, err := fs.ReadFile(tree, path)
		if err != nil {
			return err
		}
		list = fmt.Appendf(list, "%x %q\n", sha256.Sum256(content), path)
		return nil
	})
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%.8x", sha256.Sum256(list)), nil
}
