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
	"os/signal"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
)

// options are the flags, which test/run describes.
type options struct {
	tiers, pattern string
	shard          shard
	resume         bool
	limit          time.Duration // zero means none
	obstacle       string
}

func main() {
	var o options
	flag.StringVar(&o.tiers, "tiers", string(defaultTier), "comma-separated `list` of default, full and long")
	flag.StringVar(&o.pattern, "run", "", "run only the tests whose label matches this `regexp`")
	flag.Func("shard", "run only part `I/N` of the tests", o.shard.parse)
	flag.BoolVar(&o.resume, "resume", false, "leave out the tests that have passed on the same source")
	flag.DurationVar(&o.limit, "limit", 0, "start no job after this `duration`")
	flag.StringVar(&o.obstacle, "no-root", "", "list the tests that need root as impossible, for this `reason`")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Stdout, o)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "test/run: error:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, out io.Writer, o options) error {
	started := time.Now()
	selected, err := parseSelection(o.tiers, o.pattern)
	if err != nil {
		return err
	}
	selected.shard = o.shard
	results, err := openLedger(selected.isLong())
	if err != nil {
		return err
	}
	suites, err := discover()
	if err != nil {
		return err
	}
	jobs, impossible := partition(plan(suites, selected), func(j job, _ string) bool { return !j.needsRoot() || o.obstacle == "" })
	e, err := prepare(ctx, jobs, selected, out)
	if err != nil {
		return err
	}
	spent, err := newCosts()
	if err != nil {
		return err
	}
	jobs, err = e.split(ctx, jobs)
	if err != nil {
		return err
	}
	jobs, _ = partition(jobs, selected.includesCase)
	if len(jobs)+len(impossible) == 0 {
		return fmt.Errorf("no test in the tiers %s matches %q", o.tiers, o.pattern)
	}
	var earlier []verdict
	if o.resume {
		jobs, earlier = results.remaining(jobs)
	}

	r := newReport(out, started, jobs)
	r.addEarlier(earlier)
	s := scheduler{cores: runtime.GOMAXPROCS(0), idleTime: machineIdleTime, execute: e.execute}
	if o.limit != 0 {
		s.deadline = started.Add(o.limit)
	}
	err = s.run(ctx, jobs, func(done result) error {
		r.add(done)
		spent.add(done)
		return results.record(done)
	})
	if err != nil {
		return err
	}
	r.printCosts(spent, budgetOf(selected.tiers))
	r.printf("The result and time of each test are in %s\n", results.path)
	if !r.summarize(impossible, o.obstacle) {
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
