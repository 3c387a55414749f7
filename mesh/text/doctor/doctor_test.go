package doctor

import (
	"strings"
	"testing"
)

func TestCheckSupervision_SystemdEnvironment(t *testing.T) {
	for says, env := range map[string][2]string{
		"":                            {"5f0c", "300000000"},
		"systemd did not start":       {"", ""},
		"the systemd watchdog is off": {"5f0c", ""},
	} {
		t.Setenv("INVOCATION_ID", env[0])
		t.Setenv("WATCHDOG_USEC", env[1])
		found := checkSupervision(nil, t.Context(), nil)
		if says == "" && len(found) != 0 ||
			says != "" && (len(found) != 1 || !strings.HasPrefix(found[0].Text.String(), says) || len(found[0].Hints) == 0) {
			t.Errorf("%q: %+v", env, found)
		}
	}
}
