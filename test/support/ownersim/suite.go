package ownersim

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"btrmesh/internal/shell"
	"btrmesh/test/support/testtier"
)

var (
	replayFlag = flag.String("owner.replay", "", "replay the owner simulation in this `file` instead of running the seeds")
	shrinkFlag = flag.Bool("owner.shrink", false, "with -owner.replay: save a shorter script that fails in the same way")
	outFlag    = flag.String("owner.out", os.TempDir(), "absolute `directory` for the scripts of failed owner simulations")
)

// Suite is the simulations of one driver.
type Suite struct {
	Seeds   uint64 // how many simulations to run
	Command string // runs the tests of the driver's package; failures show it

	// Drive starts the appliances, completes the Config and calls [Run].
	Drive func(*testing.T, Config)
}

// Test runs each simulation in a subtest that is named after its seed, and saves the scripts of those that fail.
// With -owner.replay it plays or shrinks one script instead. t must be a top-level test.
func (s Suite) Test(t *testing.T) {
	t.Helper()
	switch {
	case *replayFlag == "" && *shrinkFlag:
		t.Fatal("-owner.shrink needs -owner.replay")
	case *replayFlag == "":
		s.runSeeds(t)
	case *shrinkFlag:
		s.saveShorter(t, loadScript(t, *replayFlag))
	default:
		script := loadScript(t, *replayFlag)
		t.Run(fmt.Sprint(script.Seed), func(t *testing.T) {
			s.Drive(t, Config{Script: &script, Replay: true, Tally: new(Tally)})
		})
	}
}

func (s Suite) runSeeds(t *testing.T) {
	t.Helper()
	test := t.Name()
	tally := new(Tally)
	t.Cleanup(func() { t.Log(tally) })
	testtier.Split(t, testtier.Seeds(s.Seeds), func(t *testing.T, seed uint64) {
		t.Helper()
		script := &Script{Seed: seed}
		t.Cleanup(func() {
			if t.Failed() {
				t.Logf("%s\nAdd -owner.shrink to shorten it.", s.save(t, test, *script))
			}
		})
		s.Drive(t, Config{Script: script, Tally: tally})
	})
}

// saveShorter shrinks a failing script, and fails with the result.
func (s Suite) saveShorter(t *testing.T, script Script) {
	t.Helper()
	output := replayInChild(t, script)
	symptom := symptomOf(output)
	if symptom == "" {
		t.Fatalf("the script fails no check of the simulation:\n%s", output)
	}
	short := shrink(script, func(candidate Script) bool { return symptomOf(replayInChild(t, candidate)) == symptom })
	t.Errorf("%d of %d lines still fail with: %s\n%s", len(short.lines), len(script.lines), symptom, s.save(t, t.Name(), short))
}

// replayInChild returns the output of a replay. It uses another process, because a replay may fail the test or panic.
func replayInChild(t *testing.T, script Script) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "script.txt")
	if err := os.WriteFile(path, []byte(script.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=10m", "-owner.replay="+path)
	output, err := child.CombinedOutput()
	if child.ProcessState == nil {
		t.Fatalf("start a replay: %v", err)
	}
	return string(output)
}

// save writes the script of a test to a new file, and returns a message that says how to replay it.
func (s Suite) save(t *testing.T, test string, script Script) string {
	t.Helper()
	file, err := os.CreateTemp(*outFlag, fmt.Sprintf("ownersim-%d-*.txt", script.Seed))
	if err != nil {
		t.Fatalf("save the script: %v\n%s", err, script)
	}
	command := s.Command + shell.Command(" -run %s -owner.replay %s", "^"+test+"$", file.Name())
	_, err = fmt.Fprintf(file, "# %s\n# Delete any numbered line to shorten the history. Keep the other numbers.\n%s", command, script)
	if err := errors.Join(err, file.Close()); err != nil {
		t.Fatalf("save the script: %v\n%s", err, script)
	}
	return fmt.Sprintf("Saved this script as %s:\n%sReplay it: %s", file.Name(), script, command)
}

func loadScript(t *testing.T, path string) Script {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	script, err := ParseScript(string(text))
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	return script
}
