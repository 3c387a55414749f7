package simulation

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/ownersim"
)

//test:full
func TestCluster_RepeatsKeysAndUUIDs(t *testing.T) {
	t.Parallel()
	var runs [2][]string
	for i := range runs {
		meshtest.WithSerialCluster(t, 2, func(f *meshtest.Cluster) {
			for _, m := range f.Nodes {
				m.NewShare("photos", nil)
				volumes, err := m.Fake.Dump()
				if err != nil {
					f.T.Fatal(err)
				}
				runs[i] = append(runs[i], m.Identity.ID().String(), volumes[0].UUID.String())
			}
		})
	}
	distinct := slices.Compact(slices.Sorted(slices.Values(runs[0])))
	if !slices.Equal(runs[0], runs[1]) || len(distinct) != len(runs[0]) {
		t.Errorf("the keys and UUIDs of two runs are %q", runs)
	}
}

//test:full
func TestReplay_IssuesSameCommands(t *testing.T) {
	meshtest.SkipIfRace(t)
	t.Parallel()
	record := func(config ownersim.Config) string {
		var log strings.Builder
		config.Tally = new(ownersim.Tally)
		runWrapped(t, config, func(a *simulatedAppliance) ownersim.Appliance { return recordingAppliance{a, &log} })
		return log.String()
	}
	script := ownersim.Script{Seed: 1}
	original := record(ownersim.Config{Script: &script, Steps: 6})
	parsed, err := ownersim.ParseScript(script.String())
	if err != nil {
		t.Fatal(err)
	}
	if replayed := record(ownersim.Config{Script: &parsed, Replay: true}); replayed != original {
		t.Errorf("script:\n%s\noriginal:\n%s\nreplay:\n%s", script, original, replayed)
	}
}

// faultVariable turns the test below into a failing simulation. The test sets it for its child processes.
const faultVariable = "BTRMESH_TEST_INJECT_FAULT"

//test:full
func TestReplay_ReproducesAndShortensFailure(t *testing.T) {
	if os.Getenv(faultVariable) != "" {
		ownersim.Suite{Seeds: 1, Command: testCommand, Drive: driveFaulty}.Test(t)
		return
	}
	meshtest.SkipIfRace(t)
	t.Parallel()
	path, script := savedScript(t, runFaulty(t))
	shortPath, short := savedScript(t, runFaulty(t, "-owner.replay", path, "-owner.shrink"))
	if strings.Count(short, "\n") >= strings.Count(script, "\n") {
		t.Errorf("the script\n%s\nwas shortened to\n%s", script, short)
	}
	runFaulty(t, "-owner.replay", shortPath)
}

// runFaulty runs the failing simulation in a child process, and returns its output.
func runFaulty(t *testing.T, flags ...string) string {
	t.Helper()
	child := exec.CommandContext(t.Context(), os.Args[0], append(flags, "-test.run=^"+t.Name()+"$", "-owner.out="+t.TempDir())...)
	child.Env = append(os.Environ(), faultVariable+"=1")
	output, err := child.CombinedOutput()
	if err == nil || !strings.Contains(string(output), errInjected.Error()) {
		t.Fatalf("with the flags %q, the fault did not show: %v\n%s", flags, err, output)
	}
	return string(output)
}

// savedScript returns the script that the replay command in the output names.
func savedScript(t *testing.T, output string) (path, text string) {
	t.Helper()
	match := regexp.MustCompile(`Replay it: go test .* -owner.replay (\S+)`).FindStringSubmatch(output)
	if match == nil {
		t.Fatalf("no replay command in:\n%s", output)
	}
	content, err := os.ReadFile(match[1])
	if err != nil {
		t.Fatal(err)
	}
	return match[1], string(content)
}

// runWrapped runs a simulation on appliances that wrap has changed.
func runWrapped(t *testing.T, config ownersim.Config, wrap func(*simulatedAppliance) ownersim.Appliance) {
	t.Helper()
	config.Patience = 5 * time.Second
	config.Virtual = true
	meshtest.WithSerialCluster(t, 3, func(f *meshtest.Cluster) {
		var appliances []ownersim.Appliance
		for _, m := range f.Nodes {
			appliances = append(appliances, wrap(newSimulatedAppliance(m)))
		}
		ownersim.Run(f.T, config, appliances...)
	})
}

// recordingAppliance logs the requests that change something.
type recordingAppliance struct {
	*simulatedAppliance
	log io.Writer
}

func (a recordingAppliance) Request(r *http.Request) ([]byte, error) {
	if r.Method == http.MethodGet || r.URL.Path == control.RouteJoin.Path { // the secret of an invite stays random
		return a.simulatedAppliance.Request(r)
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	if _, err := fmt.Fprintln(a.log, a.Name(), r.Method, r.URL, string(body)); err != nil {
		return nil, err
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	return a.simulatedAppliance.Request(r)
}

var errInjected = errors.New("injected fault")

// faultyAppliance cannot run a task on request.
type faultyAppliance struct{ *simulatedAppliance }

func (a faultyAppliance) Request(r *http.Request) ([]byte, error) {
	if strings.HasSuffix(r.URL.Path, "/run") {
		return nil, errInjected
	}
	return a.simulatedAppliance.Request(r)
}

func driveFaulty(t *testing.T, config ownersim.Config) {
	t.Helper()
	config.Steps = 100 // the fault ends it much earlier
	runWrapped(t, config, func(a *simulatedAppliance) ownersim.Appliance { return faultyAppliance{a} })
}
