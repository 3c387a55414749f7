package hook

import (
	"errors"
	"os/exec"
	"regexp"
)

// sandboxSymptom matches the ways in which programs fail under the restrictions of the systemd unit.
// Just-in-time compilers crash instead of reporting an error.
var sandboxSymptom = regexp.MustCompile(
	`(?i)read-only file system|not permitted|permission denied|must be superuser|breakpoint trap|segmentation fault`)

// suggestsSandbox reports whether a hook failed in a way that running it by hand may not reproduce.
func suggestsSandbox(err error, output []byte) bool {
	exit, started := errors.AsType[*exec.ExitError](err)
	return started && (sandboxSymptom.Match(output) || sandboxSymptom.MatchString(exit.Error()))
}
