package doctor

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"btrmesh/mesh/core/control"
)

func TestDoctor_ImpossibleCheckIsNotAPass(t *testing.T) {
	garbled := t.TempDir()
	if err := os.WriteFile(filepath.Join(garbled, "rmem_max"), []byte("many"), 0o600); err != nil {
		t.Fatal(err)
	}
	offline := []control.Appliance{{Name: "nas-b", State: control.Offline}}
	for name, found := range map[string][]control.Condition{
		"adjtimex denied": clockConditions(0, syscall.EPERM),
		"sysctl missing":  bufferConditions(t.TempDir()),
		"sysctl garbled":  bufferConditions(garbled),
		"peer offline":    new(Service).probeTransfer(t.Context(), offline),
		"version unknown": versionConditions(new(Service), t.Context(), offline),
	} {
		if len(found) == 0 || found[0].Level != control.Degraded || !strings.HasPrefix(found[0].Text.String(), "cannot check") {
			t.Errorf("%s: got %+v, want a warning that the check was not made", name, found)
		}
	}
}

func TestClockConditions_FollowKernelState(t *testing.T) {
	for state, want := range map[int]int{0: 0, clockUnsynchronised: 1} {
		if found := clockConditions(state, nil); len(found) != want {
			t.Errorf("state %d: got %+v, want %d conditions", state, found, want)
		}
	}
}

func TestUnit_AllowsClockCheck(t *testing.T) {
	unit, err := os.ReadFile("../../../cmd/btrmesh/assets/btrmesh.service")
	if err != nil {
		t.Fatal(err)
	}
	if !regexp.MustCompile(`(?m)^SystemCallFilter=[^~].* adjtimex\b`).Match(unit) {
		t.Error("the unit's system call filter does not allow adjtimex")
	}
}
