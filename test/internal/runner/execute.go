package main

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"btrmesh/internal/testkit/testimage"
)

// isolation runs a command in private mount, network and PID namespaces. However it ends, it leaves no
// mount, network device or process behind. The shell stays as process 1, to reap orphans.
var isolation = []string{
	"unshare", "--mount", "--net", "--pid", "--kill-child", "--mount-proc",
	"sh", "-c", `ip link set lo up && mkdir -p /run/netns && mount -t tmpfs netns /run/netns && "$@"; exit $?`, "sh",
}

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
	cpu      time.Duration // including child processes
}

func (e executor) execute(ctx context.Context, j job) result {
	line := []string{
		j.program(e.buildDir), "-test.v=test2json", "-test.paniconexit0", "-test.shuffle=on", "-test.timeout=" + e.timeout.String(),
		"-test.run=^(" + strings.Join(j.tests, "|") + ")$",
	}
	if j.oneCPU {
		line = append(line, "-test.cpu=1", "-test.parallel=1")
	}
	if j.mode == rootMode {
		if e.imageDir != "" {
			line = slices.Concat(imagesInMemory, []string{e.imageDir}, line)
		}
		line = slices.Concat(isolation, line)
	}
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Dir = j.dir
	cmd.Env = append(cmd.Environ(), e.env...)
	cmd.WaitDelay = time.Minute // a leaked process may keep the output open
	output, exit := cmd.CombinedOutput()

	r := result{job: j}
	if cmd.ProcessState != nil {
		r.cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
	events, err := e.convert(ctx, output)
	if err != nil {
		exit = fmt.Errorf("convert the output: %w\n%s", err, output)
	}
	r.outcomes = judge(j, events, exit)
	return r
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
