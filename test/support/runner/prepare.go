package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"btrmesh/test/support/daemon"
	"btrmesh/test/support/testtier"
)

// prepare builds every program that jobs need. Tests cannot download modules in their network namespaces.
func prepare(ctx context.Context, jobs []job, selected selection, progress io.Writer) (executor, error) {
	_, _ = fmt.Fprintln(progress, "Compiling btrmesh")
	program, err := daemon.Build(ctx)
	if err != nil {
		return executor{}, err
	}
	startsDaemons := slices.ContainsFunc(jobs, job.needsRoot)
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
	if selected.isLong() {
		e.env = append(e.env, testtier.LongVariable+"=1")
		e.timeout = time.Hour
		return e, nil // its images are larger, and should meet the delays of a real disk
	}
	fits, err := hasMemoryForImages(runtime.GOMAXPROCS(0))
	if err != nil || !fits {
		return e, err
	}
	e.imageDir = filepath.Join(buildDir, "images")
	return e, os.MkdirAll(e.imageDir, 0o755)
}
