package runs

import "testing"

func TestSteps_AwaitIgnoresAPassInProgress(t *testing.T) {
	var steps Steps
	steps.Begin()
	isCurrent := steps.Await()
	steps.Set(nil)
	steps.Begin()
	if isCurrent() {
		t.Error("a plan from earlier facts counts as current")
	}
	steps.Set(nil)
	if !isCurrent() {
		t.Error("the next plan does not count as current")
	}
}
