package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestScripts_ExplainHowToGetGo(t *testing.T) {
	for version, answer := range map[string]string{
		"go1.15.15": "echo", // it does not know GOVERSION
		"go1.19.8":  "echo go1.19.8",
		"go1.24.4":  "echo 'go: download go1.27.0: no network' >&2; exit 1",
	} {
		dir := t.TempDir()
		fake := "#!/bin/sh\ncase $1 in version) echo go version " + version + " linux/amd64 ;; env) " + answer + " ;; *) exit 2 ;; esac\n"
		if err := os.WriteFile(filepath.Join(dir, "go"), []byte(fake), 0o755); err != nil {
			t.Fatal(err)
		}
		for _, script := range []string{"./demo", "./run", "../package/build"} {
			cmd := exec.CommandContext(t.Context(), script, "--help")
			cmd.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH")}
			out, err := cmd.CombinedOutput()
			lines := strings.Split(strings.TrimSpace(string(out)), "\n")
			isExplained := len(lines) == 2 && strings.Contains(lines[0], version) && strings.Contains(lines[1], "https://go.dev/doc/install")
			if err == nil || !isExplained {
				t.Errorf("%s with %s: %v\n%s", script, version, err, out)
			}
		}
	}
}
