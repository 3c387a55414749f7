//go:build root

package vault_test

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/ignore"
	"btrmesh/test/support/btrfstest"
	"btrmesh/vault/backup"
)

// filesIn returns the sorted paths of the regular files in a stored snapshot, which must pass verification.
func (f *fixture) filesIn(s stored) (files []string) {
	f.Helper()
	if found := f.compare(s.local, s); found.Count > 0 {
		f.Errorf("verification finds the differences %q", found.Paths)
	}
	restored, _ := f.receive(s)
	f.check(fs.WalkDir(os.DirFS(restored.path), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			files = append(files, name)
		}
		return err
	}))
	slices.Sort(files)
	return files
}

func (f *fixture) shell(script string) {
	f.Helper()
	f.run("bash", "-ec", `cd "$0"; `+script, f.share)
}

const writeTag = "echo '" + ignore.CacheSignature + "' > "

func TestIgnore_IncrementsFollowTheFilter(t *testing.T) {
	f := newFixture(t, btrfstest.PoolOptions{})
	var last stored
	for _, step := range []struct {
		script   string
		patterns ignore.Patterns
		want     string
	}{
		{"mkdir -p a/b c/d; touch a/b/{x,y} c/d/z; btrfs subvolume create c/d/part", "/a/b/x", "a/b/y c/d/z"},
		{"mv a e", "/a/b/x", "c/d/z e/b/x e/b/y"},
		{"mv e a; ln a/b/x link", "/a/b/x", "a/b/y c/d/z link"},
		{writeTag + "c/CACHEDIR.TAG", "/a/b/x", "a/b/y c/CACHEDIR.TAG link"},
		{"echo forged > c/CACHEDIR.TAG", "/a/b/x", "a/b/y c/CACHEDIR.TAG c/d/z link"},
		{"true", "c", "a/b/x a/b/y link"},
		{writeTag + "CACHEDIR.TAG", "c", "CACHEDIR.TAG a/b/x a/b/y link"},
	} {
		f.shell(step.script)
		last = f.store(last, backup.Request{Ignore: ignore.Filter{Patterns: step.patterns, Caches: true}, Parts: []string{"c/d/part"}})
		if got := strings.Join(f.filesIn(last), " "); got != step.want {
			t.Fatalf("after %q, the copy has %q, want %q", step.script, got, step.want)
		}
	}
	restored, _ := f.receive(last)
	if _, err := os.Stat(restored.path + "/c/d/part"); err != nil {
		t.Errorf("the copy has no place for the nested subvolume: %v", err)
	}
}

// randomPattern returns a pattern for btrmesh, and the same for restic, which anchors at the machine's root. It does not
// match the directories above the share.
func randomPattern(r *rand.Rand, root string) (ours, restics string) {
	pick := func(list ...string) string { return list[r.IntN(len(list))] }
	name := func() string {
		return pick("qa", "qb", "qc.iso", "q?", "*.iso", "q[ab]", "q[^a]", "q[!a]", "{qa,qb}", `q\a`, "QA", "qf")
	}
	body := name() + pick("", "", "/", "/*", "/**", "/"+name(), "/**/"+name(), "/*/"+name())
	negation := pick("", "", "!")
	body = pick("", "", "**/", "/", "/*/") + body
	if strings.HasPrefix(body, "/") {
		return negation + body, negation + root + body
	}
	return negation + body, negation + body
}

//test:full
func TestIgnore_AgreesWithRestic(t *testing.T) {
	f := newFixture(t, btrfstest.PoolOptions{})
	f.shell("mkdir -p {qa,qb}/{qa,qb}/{qa,qb}; for d in $(find -type d); do touch $d/{qc.iso,qf}; done;" + writeTag + "qb/qa/CACHEDIR.TAG")
	var last stored
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 0))
		filter := ignore.Filter{Caches: seed%4 == 0}
		args := []string{"backup", "--dry-run", "--no-cache", "--json", "-vv", fmt.Sprint("--exclude-caches=", filter.Caches), f.share}
		for range 1 + r.IntN(5) {
			ours, restics := randomPattern(r, f.share)
			filter.Patterns += ignore.Patterns(ours + "\n")
			args = append(args, "--exclude", restics)
		}
		output, err := resticCommand(t.Context(), f.dir, args...).Output()
		f.check(err)
		var want []string
		for line := range strings.Lines(string(output)) {
			var message struct {
				Type string `json:"message_type"`
				Item string
			}
			f.check(json.Unmarshal([]byte(line), &message))
			name, isInside := strings.CutPrefix(message.Item, f.share+"/")
			if message.Type == "verbose_status" && isInside && !strings.HasSuffix(message.Item, "/") {
				want = append(want, name)
			}
		}
		slices.Sort(want)
		last = f.store(last, backup.Request{Ignore: filter})
		isTag := func(name string) bool { return filepath.Base(name) == ignore.CacheTag } // btrmesh keeps it despite a pattern
		got := slices.DeleteFunc(f.filesIn(last), isTag)
		if want = slices.DeleteFunc(want, isTag); !slices.Equal(got, want) {
			t.Errorf("seed %d, %q:\nbtrmesh keeps %q\nrestic keeps %q", seed, filter.Patterns, got, want)
		}
	}
}

// BenchmarkIgnore_Increment stores ten changed files of 10,000, in turns with and without 100,000 ignored files beside them.
func BenchmarkIgnore_Increment(b *testing.B) {
	type side struct {
		*fixture
		request backup.Request
		last    stored
		seconds []float64
	}
	plain := &side{}
	filtered := &side{request: backup.Request{Ignore: ignore.Filter{Patterns: "node_modules\n*.tmp", Caches: true}}}
	sides := []*side{plain, filtered}
	for _, s := range sides {
		s.fixture = newFixture(b, btrfstest.PoolOptions{Size: 2 << 30})
		s.shell("mkdir p{0..999}; for p in p*; do echo $p | tee $p/f{0..9} >/dev/null; done")
		if s == filtered {
			s.shell("for p in p*; do mkdir $p/node_modules; echo $p | tee $p/node_modules/m{1..90} $p/{0..9}.tmp >/dev/null; done")
		}
		s.last = s.store(s.last, s.request)
	}
	for b.Loop() {
		for _, s := range sides {
			s.shell("date +%N | tee p{1..9}00/f0 p0/f0 >/dev/null")
			start := time.Now()
			s.last = s.store(s.last, s.request)
			s.seconds = append(s.seconds, time.Since(start).Seconds())
		}
	}
	median := func(s *side) float64 { return slices.Sorted(slices.Values(s.seconds))[len(s.seconds)/2] }
	b.ReportMetric(median(plain)*1000, "plain-ms")
	b.ReportMetric(median(filtered)/median(plain), "ratio")
}
