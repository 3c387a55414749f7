package main

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"btrmesh/test/support/testimage"
)

// isolation runs a command in private mount, network and PID namespaces. However it ends, it leaves no
// mount, network device or process behind. The shell stays as process 1, to reap orphans.
var isolation = []string{
	"unshare", "--mount", "--net", "--pid", "--kill-child", "--mount-proc",
	"sh", "-c", `ip link set lo up && mkdir -p /run/netns && mount -t tmpfs netns /run/netns && "$@"; exit $?`, "sh",
}

// ownDevices follows isolation. It makes /sys show the network devices of the namespace, whose counters benchmarks read.
var ownDevices = []string{"sh", "-c", `mount -t sysfs sysfs /sys && exec "$@"`, "sh"}

// imagesInMemory follows isolation. It mounts a tmpfs for disk images on its first argument, and runs the others.
var imagesInMemory = []string{"sh", "-c", `mount -t tmpfs images "$0" && exec env ` + testimage.DirVariable + `="$0" "$@"`}

// hasMemoryForImages reports whether the disk images of all concurrent jobs fit into memory.
func hasMemoryForImages(cores int) (bool, error) {
	const bytesPerJob = 2 << 30
	var info syscall.Sysinfo_t
	if err := syscall.Sysinfo(&info); err != nil {
		return false, fmt.Errorf("read the size of the memory: %w", err)
	}
	return int64(info.Totalram)*int64(info.Unit) >= int64(cores)*maxJobsPerCore*bytesPerJob, nil
}

// fuzzTime is a number of inputs, because Go sometimes reports a time limit that expires during an input as a failure.
const fuzzTime = "1000000x"

// executor runs jobs.
type executor struct {
	buildDir  string
	converter string // the path of test2json
	imageDir  string // an empty directory; "" keeps disk images on the disk
	env       []string
	timeout   time.Duration // per job
}

// result is the end of a job.
type result struct {
	job
	outcomes []outcome
	figures  []string // the result lines of a benchmark
	took     time.Duration
}

func (e executor) execute(ctx context.Context, j job) result {
	started := time.Now()
	events, cpu, exit := e.runProgram(ctx, j)
	r := result{job: j, took: time.Since(started)}
	if j.mode == benchMode {
		var o outcome
		o, r.figures = judgeBenchmark(j.tests[0], events, exit)
		o.seconds = r.took.Seconds()
		r.outcomes = []outcome{o}
	} else {
		r.outcomes = judge(j, events, exit)
	}
	apportion(cpu, r.outcomes)
	return r
}

// runProgram runs the test program of a job with further environment variables. The CPU time includes child processes.
func (e executor) runProgram(ctx context.Context, j job, env ...string) (events []event, cpu time.Duration, exit error) {
	line := slices.Concat(e.wrapper(j), []string{j.program(e.buildDir)}, e.flags(j))
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Dir = j.dir
	cmd.Env = slices.Concat(cmd.Environ(), e.env, env)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // a killed runner leaves no job behind
	cmd.WaitDelay = time.Minute                                        // a leaked process may keep the output open
	output, exit := cmd.CombinedOutput()
	if cmd.ProcessState != nil {
		cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
	events, err := e.convert(ctx, output)
	if err != nil {
		return nil, cpu, fmt.Errorf("convert the output: %w\n%s", err, output)
	}
	return events, cpu, exit
}

// wrapper returns the command that runs a job's program in its namespaces, or nil.
func (e executor) wrapper(j job) []string {
	switch {
	case !j.needsRoot():
		return nil
	case j.mode == benchMode:
		return slices.Concat(isolation, ownDevices)
	case e.imageDir != "":
		return slices.Concat(isolation, imagesInMemory, []string{e.imageDir})
	default:
		return isolation
	}
}

func (e executor) flags(j job) []string {
	flags := []string{"-test.v=test2json", "-test.paniconexit0", "-test.timeout=" + e.timeout.String()}
	if j.oneCPU {
		flags = append(flags, "-test.cpu=1", "-test.parallel=1")
	}
	switch j.mode {
	case benchMode:
		return append(flags, "-test.run=^$", "-test.bench="+j.pattern())
	case fuzzMode:
		return append(flags, "-test.run=^$", "-test.fuzz="+j.pattern(), "-test.fuzztime="+fuzzTime, "-test.fuzzminimizetime=10x",
			"-test.parallel=1", "-test.fuzzcachedir="+filepath.Join(e.buildDir, "corpus", j.dir))
	default:
		return append(flags, "-test.shuffle=on", "-test.run="+j.pattern())
	}
}

func (e executor) convert(ctx context.Context, output []byte) ([]event, error) {
	cmd := exec.CommandContext(ctx, e.converter, "-t")
	cmd.Stdin = bytes.NewReader(output)
	lines, err := cmd.Output()
	if err != nil {
		return nil, err
	}
	return parseEvents(lines)
}
