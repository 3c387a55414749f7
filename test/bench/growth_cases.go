package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"btrmesh/btrfs"
)

// Operations of a few milliseconds are sampled more often than -runs says, and
// those that take long to prepare less often.
func (g *growth) manySamples() int { return 5 * g.runs }
func (g *growth) fewSamples() int  { return (g.runs + 1) / 2 }

// snapshots varies the number of snapshots that the target keeps.
func (g *growth) snapshots(ctx context.Context) error {
	err := g.each(func(r *rig) error {
		if err := r.addShare(ctx, shareName); err != nil {
			return err
		}
		return r.keep(ctx, r.size)
	})
	if err != nil {
		return err
	}
	err = g.compare("one increment", g.manySamples(), func(r *rig) (cpuTimes, error) {
		return r.cost(ctx, func() error { return r.increment(ctx) })
	})
	if err != nil {
		return err
	}
	err = g.compare("status on the target", g.manySamples(), func(r *rig) (cpuTimes, error) {
		return r.cost(ctx, func() error { return r.to.run(ctx, "status") })
	})
	if err != nil {
		return err
	}
	return g.compare("a run that prunes all older ones", g.fewSamples(), func(r *rig) (cpuTimes, error) {
		if err := r.keep(ctx, r.size); err != nil {
			return cpuTimes{}, err
		}
		return r.cost(ctx, func() error { return r.keep(ctx, 1) })
	})
}

// tasks varies the number of unchanged shares, each with one task.
func (g *growth) tasks(ctx context.Context) error {
	err := g.each(func(r *rig) error {
		for i := range r.size {
			if err := r.addShare(ctx, numberedShare(i)); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	err = g.compare("one unchanged check", g.manySamples(), func(r *rig) (cpuTimes, error) {
		return r.cost(ctx, func() error { return r.runTask(ctx, numberedShare(0)) })
	})
	if err != nil {
		return err
	}
	return g.scheduled(ctx, g.rigs[1])
}

func numberedShare(i int) string { return "share" + strconv.Itoa(i) }

// scheduled measures one minute in which every task checks its share once.
func (g *growth) scheduled(ctx context.Context, r *rig) error {
	for i := range r.size {
		if err := r.from.run(ctx, "task", "edit", numberedShare(i), "--every", "60"); err != nil {
			return err
		}
	}
	used, err := r.cost(ctx, func() error { return pause(ctx, time.Minute) })
	sourcePeak, sourceErr := peakMemory(r.from.pid())
	targetPeak, targetErr := peakMemory(r.to.pid())
	if err := errors.Join(err, sourceErr, targetErr); err != nil {
		return err
	}
	const side = "  %s %.2f%% of a core, peak %d MB\n"
	_, err = fmt.Fprintf(g.out, "%d unchanged shares every 60 s, for one minute\n"+side+side, r.size,
		"source", 100*used.source.Minutes(), sourcePeak/1e6, "target", 100*used.target.Minutes(), targetPeak/1e6)
	return err
}

// shares varies the number of tiny shares that a search covers.
func (g *growth) shares(ctx context.Context) error {
	const wanted = "needle"
	err := g.each(func(r *rig) error {
		for i := range r.size {
			if err := btrfs.CreateSubvolume(r.source.root, numberedShare(i)); err != nil {
				return err
			}
			name := "file"
			if i == r.size-1 {
				name = wanted
			}
			if err := os.WriteFile(filepath.Join(r.from.pool, numberedShare(i), name), nil, 0o600); err != nil {
				return err
			}
		}
		if err := r.from.run(ctx, "policy", "add", "all", "--all", "--to", r.to.name, "--every", "24h"); err != nil {
			return err
		}
		return r.from.run(ctx, "sync")
	})
	if err != nil {
		return err
	}
	return g.compare("file find", g.runs, func(r *rig) (cpuTimes, error) {
		return r.cost(ctx, func() error {
			found, err := r.from.output(ctx, "file", "find", wanted)
			if err == nil && !bytes.Contains(found, []byte(numberedShare(r.size-1)+"/"+wanted)) {
				return fmt.Errorf("the file was not found: %s", found)
			}
			return err
		})
	})
}

// files varies the number of files in a directory, of which one is damaged on the target.
func (g *growth) files(ctx context.Context) error {
	const damaged = "damaged"
	content := []byte(strings.Repeat("the content of the damaged file\n", 512))
	err := g.each(func(r *rig) error {
		if err := r.addShare(ctx, shareName); err != nil {
			return err
		}
		dir := filepath.Join(r.from.pool, shareName)
		for i := range r.size {
			if err := os.WriteFile(filepath.Join(dir, "file"+strconv.Itoa(i)), nil, 0o600); err != nil {
				return err
			}
		}
		if err := os.WriteFile(filepath.Join(dir, damaged), content, 0o600); err != nil {
			return err
		}
		if err := r.runTask(ctx, shareName); err != nil {
			return err
		}
		return corrupt(r.target.file, content[:4096])
	})
	if err != nil {
		return err
	}
	return g.compare("finding a damaged file", g.fewSamples(), func(r *rig) (cpuTimes, error) {
		return r.cost(ctx, func() error {
			err := r.to.run(ctx, "verify", shareName+"@"+r.from.name, "--deep")
			if err == nil {
				return errors.New("the damage was not found")
			}
			if strings.Contains(err.Error(), damaged+": cannot be read") {
				return nil
			}
			return err
		})
	})
}

// corrupt changes one byte in the first block of an image that equals block.
func corrupt(image string, block []byte) (err error) {
	disk, err := os.OpenFile(image, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, disk.Close()) }()
	buf := make([]byte, len(block))
	for at := int64(0); ; at += int64(len(buf)) {
		if _, err := disk.ReadAt(buf, at); err != nil {
			return fmt.Errorf("find the block to corrupt: %w", err)
		}
		if bytes.Equal(buf, block) {
			_, err := disk.WriteAt([]byte{^block[0]}, at)
			return err
		}
	}
}
