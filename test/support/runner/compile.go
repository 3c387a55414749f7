package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
)

// program returns the path of a job's test program below the build directory.
func (j job) program(buildDir string) string {
	kind := "tests"
	if j.mode == raceMode || j.mode == fuzzMode {
		kind = string(j.mode)
	}
	return filepath.Join(buildDir, kind, strconv.Itoa(j.namesakes), filepath.Base(j.dir)+".test")
}

// compilation is one call of "go test -c", which names programs after the last element of their package's path.
// Only packages of the same name need separate calls. Few large calls keep all cores busy.
type compilation struct {
	module, outputDir, flag string

	fuzzed string // Go instruments only one package per call
}

// compile builds the test programs of jobs. No test runs meanwhile, because the compiler occupies every core.
func compile(ctx context.Context, jobs []job, buildDir string, progress io.Writer) error {
	var order []compilation
	packages := map[compilation][]string{}
	for _, j := range jobs {
		c := compilation{module: ".", outputDir: filepath.Dir(j.program(buildDir)), flag: "-tags=root"}
		if j.mode == raceMode {
			c.flag = "-race"
		}
		if j.mode == fuzzMode {
			c.flag = "-fuzz=."
			c.fuzzed = j.dir
		}
		if _, err := os.Stat(filepath.Join(j.dir, "go.mod")); err == nil {
			c.module = j.dir
		}
		if packages[c] == nil {
			order = append(order, c)
		}
		if path := "btrmesh/" + j.dir; !slices.Contains(packages[c], path) {
			packages[c] = append(packages[c], path)
		}
	}
	for i, c := range order {
		_, _ = fmt.Fprintf(progress, "Compiling tests, step %d of %d\n", i+1, len(order))
		args := []string{"-C", c.module, "test", "-c", c.flag, "-ldflags=-s -w", "-o", c.outputDir + "/"}
		if out, err := exec.CommandContext(ctx, "go", append(args, packages[c]...)...).CombinedOutput(); err != nil {
			return fmt.Errorf("compile tests: %w\n%s", err, out)
		}
	}
	return nil
}
