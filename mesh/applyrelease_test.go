package mesh

import (
	"os"
	"regexp"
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

func TestExport_OmitsAwayWhenOff(t *testing.T) {
	pairWithTask(t, 60, func(f *cluster, a, _ *member, _ string) {
		const policy = "[[policy]]\nname = 'homes'\nshare = ['home/*']\nto = ['nas-b:tank']\nevery = '1h'\n"
		const task = "[[task]]\nshare = 'photos'\nto = 'nas-b'\n"
		const away = "away = '14d'\n"
		a.wantApplied(control.Apply{TOML: policy}, 1)
		exported := a.export()
		if strings.Contains(exported, "away =") {
			f.t.Errorf("release eca60df would refuse:\n%s", exported)
		}
		a.wantApplied(control.Apply{TOML: policy + away + task + away}, 2)
		a.wantApplied(control.Apply{TOML: policy + task}, 0)
		a.wantApplied(control.Apply{TOML: exported}, 2)
		if got := a.export(); got != exported {
			f.t.Errorf("applying the export gave\n%s\nwant\n%s", got, exported)
		}
	})
}

// Each fixture is the output of "btrmesh export" of the release that it is named after.
func TestApply_ExportOfRelease(t *testing.T) {
	for _, release := range []string{"eca60df", "829dfe29"} {
		t.Run(release, func(t *testing.T) { applyExportOf(t, release) })
	}
}

// withIDsOf gives the [[appliance]] tables of a document the IDs that another one has, in order.
func withIDsOf(other, document string) string {
	idLine := regexp.MustCompile(`(?m)^id = .*`)
	ids := idLine.FindAllString(other, -1)
	for i, id := range idLine.FindAllString(document, -1) {
		document = strings.Replace(document, id, ids[i], 1)
	}
	return document
}

func applyExportOf(t *testing.T, release string) {
	t.Helper()
	fixture, err := os.ReadFile("testdata/releases/" + release + ".toml")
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
		document := withIDsOf(a.export(), string(fixture))
		released := tablesOf(strings.ReplaceAll(document, "away = 'off'\n", ""))
		changes := len(released) - strings.Count(document, "[[appliance]]") // pairing has given the same trust
		a.wantApplied(control.Apply{TOML: document}, changes)
		a.wantApplied(control.Apply{TOML: document}, 0)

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
