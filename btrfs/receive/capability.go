package receive

import (
	"fmt"
	"strings"

	"golang.org/x/sys/unix"
)

// requiredCapabilities lists the capabilities needed for an exact replica, numbered as in
// linux/capability.h. Most cause an error when missing, but without CAP_FSETID the kernel
// silently clears setuid and setgid bits.
var requiredCapabilities = [...]struct {
	name string
	bit  uint
}{
	{"CAP_CHOWN", 0},
	{"CAP_DAC_OVERRIDE", 1},
	{"CAP_DAC_READ_SEARCH", 2},
	{"CAP_FOWNER", 3},
	{"CAP_FSETID", 4},
	{"CAP_SYS_ADMIN", 21},
	{"CAP_MKNOD", 27},
	{"CAP_SETFCAP", 31},
}

// CapabilityError names the capabilities that this process lacks.
type CapabilityError struct{ Missing []string }

// Error lists the missing capabilities.
func (e *CapabilityError) Error() string {
	return "btrmesh runs without " + strings.Join(e.Missing, " and ") + " and cannot make exact replicas"
}

// CheckCapabilities returns a [*CapabilityError] if the process lacks a capability that a
// stream may require. It takes about a microsecond.
func CheckCapabilities() error {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var have [2]unix.CapUserData // the kernel fills in both
	if err := unix.Capget(&header, &have[0]); err != nil {
		return fmt.Errorf("read capabilities: %w", err)
	}
	var missing []string
	for _, c := range requiredCapabilities {
		if have[0].Effective&(1<<c.bit) == 0 {
			missing = append(missing, c.name)
		}
	}
	if missing != nil {
		return &CapabilityError{missing}
	}
	return nil
}
