package mesh

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

// tablesOf splits an exported document into its tables, each as a list of lines.
func tablesOf(document string) (tables [][]string) {
	for table := range strings.SplitSeq(strings.TrimSpace(document), "\n\n") {
		tables = append(tables, strings.Split(table, "\n"))
	}
	return tables
}

// The fixture is the output of "btrmesh export" of release eca60df.
func TestApply_ExportOfRelease(t *testing.T) {
	fixture, err := os.ReadFile("testdata/releases/eca60df.toml")
	if err != nil {
		t.Fatal(err)
	}
	withUncheckedCluster(t, 3, func(f *cluster) {
		a, b, c := f.nodes[0], f.nodes[1], f.nodes[2]
		pairNodes(a, b)
		pairNodes(b, c)
		time.Sleep(time.Minute)
		for _, share := range []string{"music", "photos", "video"} {
			a.newShare(share, map[string]string{"file": share})
		}
		released := tablesOf(string(fixture))
		a.wantApplied(control.Apply{TOML: string(fixture)}, len(released))
		a.wantApplied(control.Apply{TOML: string(fixture)}, 0)

		exported := tablesOf(a.export())
		for _, want := range released {
			hasAllLines := func(table []string) bool {
				return !slices.ContainsFunc(want, func(line string) bool { return !slices.Contains(table, line) })
			}
			if !slices.ContainsFunc(exported, hasAllLines) {
				a.t.Errorf("lost or changed: %q\nin %q", want, exported)
			}
		}
	})
}
