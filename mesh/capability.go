package mesh

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"btrmesh/btrfs/receive"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
)

// Limitations returns a warning for each problem that restricts the daemon without preventing
// its start: an unsupported kernel or a missing capability.
func Limitations() ([]control.Condition, error) {
	release, err := os.ReadFile("/proc/sys/kernel/osrelease")
	if err != nil {
		return nil, err
	}
	effective, err := effectiveCapabilities()
	if err != nil {
		return nil, fmt.Errorf("read capabilities: %w", err)
	}
	var missing, problems []string
	err = receive.CheckCapabilities()
	if lacks, ok := errors.AsType[*receive.CapabilityError](err); ok {
		missing = lacks.Missing
		problems = append(problems, lacks.Error()+": it cannot receive replicas.")
	} else if err != nil {
		return nil, err
	}
	for _, c := range sourceCapabilities {
		if effective&(1<<c.bit) == 0 {
			missing = append(missing, c.name)
			problems = append(problems, fmt.Sprintf("btrmesh runs without %s and cannot %s.", c.name, c.purpose))
		}
	}

	warnings := oldKernel(string(bytes.TrimSpace(release)))
	if len(missing) == 0 {
		return warnings, nil
	}
	return append(warnings, control.Condition{
		Code: warncode.DaemonCapability, Level: control.Degraded, Text: phrase.Of(strings.Join(problems, " ")),
		Hints: hint.List{hint.PermitDaemon.For(missing...)},
	}), nil
}

// sourceCapabilities are the capabilities that a source needs in addition to those of a target.
var sourceCapabilities = []struct {
	name    string
	bit     uint // from linux/capability.h
	purpose string
}{
	{"CAP_KILL", 5, "stop hooks that run as another user"},
	{"CAP_SYS_PTRACE", 19, "name the processes that block a handover"},
}

// effectiveCapabilities returns the effective capability set of this process as a bit mask.
func effectiveCapabilities() (uint64, error) {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(status)) {
		if mask, ok := strings.CutPrefix(line, "CapEff:"); ok {
			return strconv.ParseUint(strings.TrimSpace(mask), 16, 64)
		}
	}
	return 0, errors.New("/proc/self/status has no CapEff line")
}

// oldKernel returns a warning if release is older than Linux 6.1, the oldest kernel in test/kernels.
func oldKernel(release string) []control.Condition {
	var major, minor int
	_, _ = fmt.Sscanf(release, "%d.%d", &major, &minor) // every release starts with major.minor
	if major > 6 || major == 6 && minor >= 1 {
		return nil
	}
	return []control.Condition{{
		Code: warncode.KernelOld, Level: control.Degraded,
		Text: phrase.Sprintf("Linux %s is not supported; btrmesh requires 6.1 or later. "+
			"Replication may fail or produce replicas that differ from their source.", release),
		Hints: hint.List{hint.Say("upgrade the system, or install a newer kernel on it: Debian 12 has 6.1")},
	}}
}
