package doctor

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"btrmesh/internal/hint"
	"btrmesh/internal/machine/container"
	"btrmesh/internal/phrase"
	"btrmesh/mesh/core/control"
)

// checkSupervision checks the environment variables that systemd sets for a supervised service.
// See systemd.exec(5) and sd_watchdog_enabled(3).
func checkSupervision(*Service, context.Context, []control.Appliance) []control.Condition {
	switch {
	case container.IsInside(): // its engine restarts it, by a policy that cannot be read from here
		return nil
	case os.Getenv("INVOCATION_ID") == "":
		return []control.Condition{{
			Level: control.Degraded,
			Text:  "systemd did not start btrmesh, so it may not restart after a crash or reboot.",
			Hints: hint.List{hint.EnableDaemon},
		}}
	case os.Getenv("WATCHDOG_USEC") == "":
		return []control.Condition{{
			Level: control.Degraded, Text: "the systemd watchdog is off, so btrmesh will not be restarted if it hangs.",
			Hints: hint.List{
				hint.Generate.For("systemd").Redirected("| sudo tee /etc/systemd/system/btrmesh.service").
					Then(hint.Shell("sudo systemctl daemon-reload"), hint.RestartDaemon),
			},
		}}
	}
	return nil
}

// udpBufferBytes is the socket buffer size that quic-go requests. See its wiki page on UDP buffer sizes.
const udpBufferBytes = 7 << 20

func checkBuffers(*Service, context.Context, []control.Appliance) []control.Condition {
	return bufferConditions("/proc/sys/net/core")
}

// bufferConditions checks the socket buffer limits in a sysctl directory.
func bufferConditions(dir string) (list []control.Condition) {
	for _, name := range []string{"rmem_max", "wmem_max"} {
		n, err := readSysctl(filepath.Join(dir, name))
		if err != nil {
			list = append(list, notChecked("net.core."+name, err.Error(), hint.Shell("sysctl", "net.core."+name)))
		} else if n < udpBufferBytes {
			list = append(list, control.Condition{
				Level: control.Degraded,
				Text: phrase.Sprintf("net.core.%s is %d, below %d. This limits throughput above 1 Gbit/s.", name, n,
					udpBufferBytes),
				Hints: hint.List{
					hint.Generate.For("sysctl").Redirected("| sudo tee /etc/sysctl.d/60-btrmesh.conf").Then(hint.Shell("sudo sysctl --system")),
				},
			})
		}
	}
	return list
}

func readSysctl(path string) (int, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(string(text)))
}

// checkClock asks the kernel whether the clock is synchronised.
func checkClock(*Service, context.Context, []control.Appliance) []control.Condition {
	return clockConditions(syscall.Adjtimex(new(syscall.Timex)))
}

// clockUnsynchronised is TIME_ERROR in adjtimex(2).
const clockUnsynchronised = 5

// clockConditions interprets the result of adjtimex(2).
func clockConditions(state int, err error) []control.Condition {
	switch {
	case err != nil:
		return []control.Condition{notChecked("the clock", "adjtimex: "+err.Error(), hint.Shell("timedatectl status"))}
	case state == clockUnsynchronised:
		return []control.Condition{{
			Level: control.Degraded, Text: "the clock is not synchronised.",
			Hints: hint.List{hint.Shell("sudo timedatectl set-ntp true")},
		}}
	}
	return nil
}
