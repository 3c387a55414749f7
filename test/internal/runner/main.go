// Runner compiles and runs the tests for test/run, from the top of the source tree. Unlike "go test", it selects
// tests by tier, gives each test that needs root its own namespaces, and starts only as much work as the cores can do.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"btrmesh/test/internal/daemon"
)

func main() {
	tiers := flag.String("tiers", string(defaultTier), "comma-separated `list` of default, full and long")
	pattern := flag.String("run", "", "run only the tests whose label matches this `regexp`")
	obstacle := flag.String("no-root", "", "list the tests that need root as impossible, for this `reason`")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Stdout, *tiers, *pattern, *obstacle)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "test/run: error:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, out io.Writer, tiers, pattern, obstacle string) error {
	started := time.Now()
	selected, err := parseSelection(tiers, pattern)
	if err != nil {
		return err
	}
	suites, err := discover()
	if err != nil {
		return err
	}
	var jobs, impossible []job
	for _, j := range plan(suites, selected) {
		if j.mode == rootMode && obstacle != "" {
			impossible = append(impossible, j)
		} else {
			jobs = append(jobs, j)
		}
	}
	if len(jobs)+len(impossible) == 0 {
		return fmt.Errorf("no test in the tiers %s matches %q", tiers, pattern)
	}
	e, err := prepare(ctx, jobs, selected, out)
	if err != nil {
		return err
	}

	table, err := os.Create(filepath.Join(e.buildDir, "results.tsv"))
	if err != nil {
		return err
	}
	defer func() { _ = table.Close() }() // the verdict does not depend on it
	r := newReport(out, table, started, jobs)
	s := scheduler{cores: runtime.GOMAXPROCS(0), idleTime: machineIdleTime, execute: e.execute}
	if err := s.run(ctx, jobs, r.add); err != nil {
		return err
	}
	ok := r.summarize(impossible, obstacle)
	r.printf("The result and time of each test are in %s\n", table.Name())
	if !ok {
		return errors.New("not all tests passed")
	}
	return nil
}

func parseSelection(tiers, pattern string) (selection, error) {
	matcher, err := regexp.Compile(pattern)
	if err != nil {
		return selection{}, err
	}
	selected := selection{pattern: matcher}
	for name := range strings.SplitSeq(tiers, ",") {
		if !slices.Contains([]tier{defaultTier, fullTier, longTier}, tier(name)) {
			return selection{}, fmt.Errorf("unknown tier %q", name)
		}
		selected.tiers = append(selected.tiers, tier(name))
	}
	return selected, nil
}

// prepare builds every program that jobs need. Tests cannot download modules in their network namespaces.
func prepare(ctx context.Context, jobs []job, selected selection, progress io.Writer) (executor, error) {
	_, _ = fmt.Fprintln(progress, "Compiling btrmesh")
	program, err := daemon.Build(ctx)
	if err != nil {
		return executor{}, err
	}
	startsDaemons := slices.ContainsFunc(jobs, func(j job) bool { return j.mode == rootMode })
	if startsDaemons && slices.Contains(selected.tiers, fullTier) {
		for _, commit := range daemon.Releases {
			_, _ = fmt.Fprintln(progress, "Compiling release", commit)
			if _, err := daemon.BuildRelease(ctx, commit); err != nil {
				return executor{}, err
			}
		}
	}
	buildDir, err := daemon.BuildDir()
	if err != nil {
		return executor{}, err
	}
	if err := compile(ctx, jobs, buildDir, progress); err != nil {
		return executor{}, err
	}
	converter := filepath.Join(buildDir, "test2json")
	if out, err := exec.CommandContext(ctx, "go", "build", "-o", converter, "cmd/test2json").CombinedOutput(); err != nil {
		return executor{}, fmt.Errorf("build test2json: %w\n%s", err, out)
	}
	e := executor{buildDir: buildDir, converter: converter, env: []string{daemon.ProgramVariable + "=" + program}, timeout: 20 * time.Minute}
	if slices.Contains(selected.tiers, longTier) {
		e.env = append(e.env, "BTRMESH_TEST_LONG=1")
		e.timeout = 17 * time.Hour
		return e, nil // its images are larger, and should meet the delays of a real disk
	}
	fits, err := hasMemoryForImages(runtime.GOMAXPROCS(0))
	if err != nil || !fits {
		return e, err
	}
	e.imageDir = filepath.Join(buildDir, "images")
	return e, os.MkdirAll(e.imageDir, 0o755)
}
