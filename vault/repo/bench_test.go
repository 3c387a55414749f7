package repo

import (
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"
	"time"

	"btrmesh/vault/backend"
	"btrmesh/vault/format"
)

var benchBlobs = flag.Int("vault.blobs", 5_000_000, "blobs in BenchmarkLargeRepository")

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// measure reports the CPU time and the peak resident memory of a phase. The latter includes the program's code.
func measure(b *testing.B, phase string, work func()) {
	b.Helper()
	debug.FreeOSMemory()
	if err := os.WriteFile("/proc/self/clear_refs", []byte("5"), 0); err != nil {
		b.Fatal(err)
	}
	start := cpuTime()
	work()
	b.ReportMetric(float64((cpuTime() - start).Milliseconds()), phase+"-cpu-ms")
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		b.Fatal(err)
	}
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	var kib float64
	if _, err := fmt.Sscan(peak, &kib); err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(kib*1024/1e6, phase+"-peak-MB")
}

// saveTinyBlobs stores directories of a thousand blobs, and commits one snapshot of all and one without every tenth.
func saveTinyBlobs(ctx context.Context, w *Writer, blobs int) (all format.ID, err error) {
	const perDirectory = 1000
	var allNodes, mostNodes []string
	for dir := range blobs / perDirectory {
		ids := make([]string, perDirectory)
		for i := range ids {
			id, err := w.Save(ctx, format.DataBlob, binary.AppendUvarint(nil, uint64(dir*perDirectory+i)))
			if err != nil {
				return format.ID{}, err
			}
			ids[i] = id.String()
		}
		tree, err := saveTree(ctx, w, `{"name":"file","type":"file","content":["`+strings.Join(ids, `","`)+`"]}`)
		if err != nil {
			return format.ID{}, err
		}
		node := dirNode(fmt.Sprintf("%09d", dir), tree)
		allNodes = append(allNodes, node)
		if dir%10 != 0 {
			mostNodes = append(mostNodes, node)
		}
	}
	for _, nodes := range [][]string{mostNodes, allNodes} {
		root, err := saveTree(ctx, w, nodes...)
		if err != nil {
			return format.ID{}, err
		}
		all, err = w.Commit(ctx, format.Snapshot{Tree: root})
		if err != nil {
			return format.ID{}, err
		}
	}
	return all, nil
}

func BenchmarkLargeRepository(b *testing.B) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	for b.Loop() {
		dir := backend.NewDir(b.TempDir())
		if err := dir.Prepare(); err != nil {
			b.Fatal(err)
		}
		f := newFixture(b, dir)
		var all format.ID
		measure(b, "write", func() {
			f.must(f.Write(b.Context(), func(ctx context.Context, w *Writer) (err error) {
				all, err = saveTinyBlobs(ctx, w, *benchBlobs)
				return err
			}))
		})
		f.must(os.RemoveAll(f.options.CacheDir))
		measure(b, "cold-check", func() {
			f.restart()
			f.check(CheckOptions{})
		})
		measure(b, "increment", func() {
			f.restart()
			f.backup(seeds(0, 100, 1)...)
		})
		measure(b, "daily-check", func() { f.check(CheckOptions{SampleBlobs: 100}) })
		f.forget(all)
		measure(b, "prune", func() { f.prune() })
		f.expectRestores()
	}
}

func BenchmarkSave(b *testing.B) {
	for name, seed := range map[string]int{"random": 1 << 20, "text": 1<<20 + 1} {
		b.Run(name, func(b *testing.B) {
			dir := backend.NewDir(b.TempDir())
			if err := dir.Prepare(); err != nil {
				b.Fatal(err)
			}
			f := newFixture(b, dir)
			data := content(seed)
			b.SetBytes(int64(len(data)))
			start := cpuTime()
			f.must(f.Write(b.Context(), func(ctx context.Context, w *Writer) error {
				for i := uint64(0); b.Loop(); i++ {
					binary.BigEndian.PutUint64(data, i)
					if _, err := w.Save(ctx, format.DataBlob, data); err != nil {
						return err
					}
				}
				return nil
			}))
			b.ReportMetric(float64(cpuTime()-start)/float64(b.N), "cpu-ns/op")
		})
	}
}
