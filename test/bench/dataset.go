package main

import (
	"context"
	"fmt"
	"math"

	"btrmesh/test/support/btrfstest"
)

// dataset describes the files to send and the options to send them with.
type dataset struct {
	name        string
	description string
	mount       string // mount options for source and target
	version     uint32 // send stream version
	compressed  bool   // send compressed extents without decompressing them

	fill   func(ctx context.Context, dir string) error
	change func(ctx context.Context, dir string) error // nil for a full send of the first snapshot
}

// datasets returns all data sets, with their sizes multiplied by scale.
func datasets(scale float64, tree string) []dataset {
	scaled := func(n int) int { return max(1, int(math.Round(float64(n)*scale))) }
	bigSize, files, entries := scaled(256<<20), scaled(100_000), scaled(78_000)
	big := func(_ context.Context, dir string) error { return btrfstest.Fill(dir, 6, bigSize, bigSize, 1) }
	small := func(_ context.Context, dir string) error { return btrfstest.Fill(dir, files, 1<<10, 16<<10, 1) }
	copies := func(ctx context.Context, dir string) error { return copyTree(ctx, tree, dir, entries) }
	ofTree := fmt.Sprintf("%d entries, copies of %s", entries, tree)
	const changed = ", 1 % of the files rewritten and 0.25 % renamed"
	return []dataset{
		{
			name: "big", description: fmt.Sprintf("6 files of %.1f MiB that do not compress",
				float64(bigSize)/(1<<20)), version: 1, fill: big,
		},
		{name: "small", description: fmt.Sprintf("%d files of 1 to 16 KiB", files), version: 1, fill: small},
		{name: "tree", description: ofTree, version: 1, fill: copies},
		{
			name:        "tree-zstd",
			description: ofTree + ", compress=zstd on both sides, version 2 with compressed extents",
			mount:       "compress=zstd", version: 2, compressed: true, fill: copies,
		},
		{name: "small-1%", description: "increment: small" + changed, version: 1, fill: small, change: changeSome},
		{name: "tree-1%", description: "increment: tree" + changed, version: 1, fill: copies, change: changeSome},
	}
}

// selectDatasets returns the data set named by only, or all of them if only is empty.
func selectDatasets(all []dataset, only string) ([]dataset, error) {
	if only == "" {
		return all, nil
	}
	var names []string
	for _, d := range all {
		if d.name == only {
			return []dataset{d}, nil
		}
		names = append(names, d.name)
	}
	return nil, fmt.Errorf("unknown data set %q: use one of %v", only, names)
}
