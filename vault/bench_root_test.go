//go:build root

package vault_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"btrmesh/test/support/btrfstest"
	"btrmesh/vault/backup"
)

// The benchmarks run btrmesh and stock restic on the same data. Each program has its own vault and its own snapshots, so
// neither finds files in the page cache. Both have a warm cache of their vault. Give the count with -benchtime, such as 5x.

const (
	imageSize   = 1 << 30
	filesPerDir = 100 // as btrfstest.Fill arranges them
)

// cost is the expense of some runs of one program.
type cost struct {
	cpu, elapsed time.Duration
	stored       int64 // bytes
}

// race runs both programs and adds up their costs.
type race struct {
	*fixture
	b   *testing.B
	rng *rand.Rand

	last                   stored
	resticDir, resticCache string
	resticLast             string // snapshot ID

	ours, theirs cost
}

func newRace(b *testing.B) *race {
	b.Helper()
	r := &race{fixture: newFixture(b, btrfstest.PoolOptions{Size: 16 << 30}), b: b, rng: rand.New(rand.NewPCG(1, 2))}
	r.startAfresh()
	return r
}

// startAfresh gives both programs an empty vault.
func (r *race) startAfresh() {
	r.createVault()
	r.resticDir = r.TempDir()
	r.resticCache = r.TempDir()
	r.runRestic("/", "init")
	r.last = stored{}
	r.resticLast = ""
}

func (r *race) runRestic(in string, args ...string) []byte {
	cmd := resticCommand(r.Context(), r.resticDir, append(args, "--cache-dir", r.resticCache)...)
	cmd.Dir = in
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	r.check(err)
	return out
}

// cpuTime returns the user and system time of this process and of its finished children.
func (r *race) cpuTime() (total time.Duration) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var usage syscall.Rusage
		r.check(syscall.Getrusage(who, &usage))
		total += time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	return total
}

// measure adds the expense of do, which may write to vault, to a cost.
func (r *race) measure(sum *cost, vault string, do func()) {
	r.check(r.pool.SyncFS())
	runtime.GC()
	size := r.sizeOf(vault)
	cpu := r.cpuTime()
	start := time.Now()
	do()
	sum.elapsed += time.Since(start)
	sum.cpu += r.cpuTime() - cpu
	sum.stored += r.sizeOf(vault) - size
}

// storeOurs includes opening the vault.
func (r *race) storeOurs() {
	s := r.snapshot()
	r.measure(&r.ours, r.dir, func() {
		r.restart()
		result, err := r.tryStore(s, r.last, backup.Request{})
		r.check(err)
		r.last = result
	})
}

func (r *race) storeTheirs() {
	s := r.snapshot()
	args := []string{"backup", ".", "--json", "--quiet"}
	if r.resticLast != "" {
		args = append(args, "--parent", r.resticLast)
	}
	var out []byte
	r.measure(&r.theirs, r.resticDir, func() { out = bytes.TrimSpace(r.runRestic(s.path, args...)) })
	var summary struct {
		ID string `json:"snapshot_id"`
	}
	r.check(json.Unmarshal(out[bytes.LastIndexByte(out, '\n')+1:], &summary))
	r.resticLast = summary.ID
}

func (r *race) storeBoth() {
	r.storeOurs()
	r.storeTheirs()
}

func (r *race) resetCosts() {
	r.ours = cost{}
	r.theirs = cost{}
}

// report prints the averages and resets them.
func (r *race) report(b *testing.B) {
	b.Helper()
	runs := float64(b.N)
	b.ReportMetric(0, "ns/op")
	for name, c := range map[string]cost{"btrmesh": r.ours, "restic": r.theirs} {
		b.ReportMetric(c.cpu.Seconds()/runs, name+"-cpu-s")
		b.ReportMetric(c.elapsed.Seconds()/runs, name+"-s")
		if c.stored > 0 {
			b.ReportMetric(float64(c.stored)/1e6/runs, name+"-MB")
		}
	}
	b.ReportMetric(r.ours.cpu.Seconds()/r.theirs.cpu.Seconds(), "cpu-ratio")
	if r.theirs.stored > 0 {
		b.ReportMetric(float64(r.ours.stored)/float64(r.theirs.stored), "bytes-ratio")
	}
	r.resetCosts()
}

// increments stores the share once, and then measures the run after each change.
func (r *race) increments(change func()) {
	r.storeBoth()
	r.resetCosts()
	for r.b.Loop() {
		change()
		r.storeBoth()
	}
	r.report(r.b)
}

func (r *race) fillFiles(count int) { r.check(btrfstest.Fill(r.share, count, 512, 1536, 1)) }

// rewriteFiles rewrites 100 of count files, each in another directory.
func (r *race) rewriteFiles(count int) {
	for _, dir := range r.rng.Perm(count / filesPerDir)[:100] {
		name := fmt.Sprintf("d%04d/f%06d", dir, dir*filesPerDir+r.rng.IntN(filesPerDir))
		r.check(os.WriteFile(r.path(name), r.randomBytes(kib), 0o644))
	}
}

func BenchmarkRewrite100Files(b *testing.B) {
	for _, count := range []int{100_000, 1_000_000} {
		b.Run(fmt.Sprint("of", count), func(b *testing.B) {
			r := newRace(b)
			r.fillFiles(count)
			r.increments(func() { r.rewriteFiles(count) })
		})
	}
}

func BenchmarkOverwrite1MiB(b *testing.B) {
	r := newRace(b)
	r.write("image", 0, imageSize)
	r.increments(func() { r.write("image", r.rng.Int64N(imageSize/mib)*mib, mib) })
}

func BenchmarkScatteredNoCOW(b *testing.B) {
	r := newRace(b)
	r.createNoCOW("image")
	r.write("image", 0, imageSize)
	r.increments(func() {
		for range 256 {
			r.write("image", r.rng.Int64N(imageSize/block)*block, block)
		}
	})
}

// forEachDataSet runs a benchmark with many small files and with a large one.
func forEachDataSet(b *testing.B, run func(*race)) {
	b.Helper()
	b.Run("100000Files", func(b *testing.B) {
		r := newRace(b)
		r.fillFiles(100_000)
		run(r)
	})
	b.Run("1GiBFile", func(b *testing.B) {
		r := newRace(b)
		r.write("image", 0, imageSize)
		run(r)
	})
}

func BenchmarkFirstCopy(b *testing.B) {
	forEachDataSet(b, func(r *race) {
		for r.b.Loop() {
			r.storeBoth()
			r.check(os.RemoveAll(r.dir))
			r.check(os.RemoveAll(r.resticDir))
			r.startAfresh()
		}
		r.report(r.b)
	})
}

// evictPacks removes the packs of a vault from the page cache.
func (r *race) evictPacks(vault string) {
	packs, err := filepath.Glob(filepath.Join(vault, "data", "*", "*"))
	r.check(err)
	for _, pack := range packs {
		r.with(pack, os.O_RDONLY, func(file *os.File) error { return unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED) })
	}
}

// BenchmarkFullRestore measures both programs from packs on the disk until the files are on the disk.
func BenchmarkFullRestore(b *testing.B) {
	forEachDataSet(b, func(r *race) {
		r.storeBoth()
		r.resetCosts()
		for r.b.Loop() {
			r.evictPacks(r.dir)
			r.measure(&r.ours, r.dir, func() {
				r.restart()
				r.receive(r.last)
			})
			r.evictPacks(r.resticDir)
			r.measure(&r.theirs, r.resticDir, func() {
				r.runRestic("/", "restore", r.resticLast, "--target", filepath.Join(r.pool.Path(), r.uniqueName("restic")))
				r.check(r.pool.SyncFS())
			})
		}
		r.b.ReportMetric(r.ours.elapsed.Seconds()/r.theirs.elapsed.Seconds(), "time-ratio")
		r.report(r.b)
	})
}
