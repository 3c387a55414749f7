// Command bench compares btrmesh with the tools it replaces. It uses temporary btrfs
// images and network namespaces, which it removes on exit:
//
//	sudo go run ./test/bench receive     send and receive in one process, versus btrfs-progs
//	sudo go run ./test/bench transfer    two daemons over loopback or -mbit 1000, versus btrfs-progs, zstd and ssh
//	sudo go run ./test/bench round       50 shares of which 5 changed, versus btrbk
//	sudo go run ./test/bench wan         the same over a lossy, high-latency link
//	sudo go run ./test/bench vault       a vault on a server with 50 ms per request, versus restic
//	sudo go run ./test/bench restore     missing files from the pool, a NAS and a vault, versus rsync and restic
//	sudo go run ./test/bench disks       copies and verification on modelled spinning disks, versus restic and scrub
//	sudo go run ./test/bench delta       traffic for rewritten files, versus rsync
//	sudo go run ./test/bench fanout      one share to one, two and three targets
//	sudo go run ./test/bench growth      CPU time with ten times the snapshots, tasks, files and shares
//	sudo go run ./test/bench large       small jobs in shares of 100,000 and 1,000,000 files, with cold caches
//	sudo go run ./test/bench pictures    peak memory for a grid of 60 photos of 24 megapixels
//	sudo go run ./test/bench memory      peak memory for runs to four vaults and a grid of photos at once
//	sudo go run ./test/bench deleted     the recent deletions of ten shares, versus the view Deleted of one
//	sudo go run ./test/bench policy      CPU time of a policy over ten times the shares
//	sudo go run ./test/bench idle        traffic and CPU time of idle meshes of several sizes
//	sudo go run ./test/bench starve      whether a mesh calms down after five minutes without enough CPU time
//
// Measurements are interleaved and last until all data is on disk. The tables show the median,
// minimum and maximum.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"syscall"
)

func main() { os.Exit(run(os.Args[1:], os.Stdout, os.Stderr)) } //nolint:forbidigo // this is main

// run returns the exit code: 0 for success, 1 for a failure and 2 for a usage error.
func run(args []string, stdout, stderr io.Writer) int {
	measure := benchOf(args)
	if measure == nil {
		const synopsis = "usage: bench receive|transfer|round|vault|restore|disks|wan|delta|fanout|growth|large|pictures|memory|" +
			"deleted|policy|idle|starve [-runs N] [-only NAME] [-scale F] [-loss F] [-mbit N] [-release COMMIT] [-dir DIR] [-tree DIR]"
		fmt.Fprintln(stderr, synopsis) //nolint:errcheck // stderr is the last resort
		return 2
	}
	o, err := parseOptions(args, stderr)
	if err != nil {
		return 2
	}
	// Keep catching signals until run returns, so that a second one cannot prevent unmounting.
	signals := []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE}
	if args[0] == "vault" { // its proxy gets SIGPIPE whenever a client hangs up
		signals = slices.DeleteFunc(signals, func(s os.Signal) bool { return s == syscall.SIGPIPE })
		signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...) //nolint:forbidigo // this is main
	defer stop()
	if err := measure(ctx, o, stdout, stderr); err != nil {
		if ctx.Err() != nil {
			err = errors.New("interrupted")
		}
		fmt.Fprintf(stderr, "bench: %v\n", err) //nolint:errcheck // stderr is the last resort
		return 1
	}
	return 0
}

// benchOf returns the benchmark named by the first argument, or nil.
func benchOf(args []string) func(ctx context.Context, o options, stdout, stderr io.Writer) error {
	if len(args) == 0 {
		return nil
	}
	switch args[0] {
	case "receive":
		return benchReceive
	case "transfer":
		return benchTransfer
	case "vault":
		return benchVault
	case "restore":
		return benchRestore
	case "disks":
		return benchDisks
	case "round":
		return benchRound
	case "wan":
		return benchWAN
	case "delta":
		return benchDelta
	case "fanout":
		return benchFanout
	case "growth":
		return benchGrowth
	case "large":
		return benchLarge
	case "pictures":
		return benchPictures
	case "memory":
		return benchMemory
	case "deleted":
		return benchDeleted
	case "policy":
		return benchPolicy
	case "idle":
		return benchIdle
	case "starve":
		return benchStarve
	}
	return nil
}

// options are the flags.
type options struct {
	runs  int     // repetitions of each measurement
	only  string  // data set to measure; empty means all
	scale float64 // multiplier for data set sizes
	dir   string  // directory for images; empty means the fastest with enough space
	tree  string  // source tree to copy; empty means GOROOT
	ssh   bool    // also measure ssh
	mbit  uint    // link rate in Mbit/s; 0 means loopback
	loss  float64 // packet loss, 0 to 1; negative means the defaults of wanLosses

	release string // commit whose btrmesh is measured too; empty means none

	restore restoreOptions
	idle    idleOptions
	starve  starveOptions
}

func parseOptions(args []string, stderr io.Writer) (options, error) {
	var o options
	f := flag.NewFlagSet("bench "+args[0], flag.ContinueOnError)
	f.SetOutput(stderr)
	runs := 5
	if slices.Contains([]string{"large", "disks", "pictures", "memory", "restore"}, args[0]) {
		runs = 3
	}
	f.IntVar(&o.runs, "runs", runs, "measure everything `N` times")
	f.StringVar(&o.only, "only", "", "measure only the data set `NAME`")
	f.Float64Var(&o.scale, "scale", 1, "multiply the sizes of the data sets by `F`")
	f.StringVar(&o.dir, "dir", "", "put the images into `DIR` (default: /dev/shm if it has room, else TMPDIR)")
	f.StringVar(&o.tree, "tree", "", "copy the source tree `DIR` (default: GOROOT)")
	if slices.Contains([]string{"transfer", "wan", "fanout"}, args[0]) {
		f.BoolVar(&o.ssh, "ssh", true, "also measure ssh")
	}
	if args[0] == "transfer" || args[0] == "round" {
		f.UintVar(&o.mbit, "mbit", 0, "use a link of `N` Mbit/s instead of loopback")
	}
	if args[0] == "transfer" {
		f.StringVar(&o.release, "release", "", "also measure the btrmesh of `COMMIT`")
	}
	if args[0] == "disks" || args[0] == "restore" {
		f.StringVar(&o.release, "release", "", "measure the btrmesh of `COMMIT` instead")
	}
	if args[0] == "restore" {
		o.restore.register(f)
	}
	if args[0] == "idle" {
		o.idle.register(f)
	}
	if args[0] == "starve" {
		o.starve.register(f)
	}
	maximum := 1.0
	if args[0] == "wan" {
		f.Float64Var(&o.loss, "loss", -1, "measure only the packet loss rate `F` (0 to 1)")
		maximum = 8
	}
	if args[0] == "delta" {
		f.UintVar(&o.mbit, "mbit", 0, "use a link of `N` Mbit/s with a 50 ms round trip instead of loopback")
		maximum = 16
	}
	err := f.Parse(args[1:])
	switch {
	case err != nil:
		return o, err // Parse has printed the error
	case f.NArg() > 0:
		err = fmt.Errorf("unknown argument %q", f.Arg(0))
	case o.runs < 1 || o.scale <= 0 || o.scale > maximum:
		err = fmt.Errorf("-runs must be at least 1, and -scale above 0 and at most %v", maximum)
	case o.loss >= 1:
		err = errors.New("-loss must be less than 1")
	}
	if err != nil {
		fmt.Fprintf(stderr, "bench: %v\n", err) //nolint:errcheck // stderr is the last resort
	}
	return o, err
}
