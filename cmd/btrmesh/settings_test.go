package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/problem"
)

// config writes a configuration file.
func config(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "config.toml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// check runs `daemon --check` with a private state.
func check(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	state := filepath.Join(t.TempDir(), "state")
	return runArgs(t, append([]string{"daemon", "--check", "--state", state}, args...)...)
}

func TestSettings_Precedence(t *testing.T) {
	path := config(t, "name = \"from-file\"\nport = 7001\n")
	_, out, _ := check(t, "--config", path)
	wantPart(t, "with a file", out, "from-file could start")
	wantPart(t, "with a port", out, "udp :7001")
	t.Setenv("BTRMESH_NAME", "from-env")
	t.Setenv("BTRMESH_LISTEN", ":7002")
	_, out, _ = check(t, "--config", path)
	wantPart(t, "with the environment", out, "from-env could start")
	wantPart(t, "with the environment", out, "udp :7002")
	_, out, _ = check(t, "--config", path, "--name", "from-flag", "--listen", ":7003")
	wantPart(t, "with flags", out, "from-flag could start")
	wantPart(t, "with flags", out, "udp :7003")
	wantPart(t, "with defaults", out, "socket "+defaultSocket)
}

func TestSettings_PoolFlagsReplaceFile(t *testing.T) {
	path := config(t, "name = \"a\"\n[pools]\ntank = \"/nonexistent\"\n")
	if code, _, errs := check(t, "--config", path); code == 0 || !strings.Contains(errs, "tank") {
		t.Errorf("exit %d, %s", code, errs)
	}
	t.Setenv("BTRMESH_POOLS", "one=/proc,two=/nonexistent")
	code, _, errs := check(t, "--config", path)
	if code != problem.ExitConflict || !strings.Contains(errs, "/proc is ") {
		t.Errorf("exit %d, %s", code, errs)
	}
	code, _, errs = check(t, "--config", path, "--pool", "tank")
	if code != problem.ExitUsage || !strings.Contains(errs, `cannot read --pool "tank"`) {
		t.Errorf("exit %d, %s", code, errs)
	}
}

func TestSettings_ReportsUnusableValues(t *testing.T) {
	for _, c := range []struct{ variable, value, flag, want string }{
		{"BTRMESH_LISTEN", "7945", "", `--listen must be ADDR:PORT, such as :7945, not "7945"`},
		{"BTRMESH_POOLS", "tank=/a,tank=/b", "", "pool tank is both /a and /b"},
		{"BTRMESH_LISTN", ":1", "--name=a", "BTRMESH_LISTN is not a known setting. Did you mean BTRMESH_LISTEN?"},
	} {
		t.Run(c.variable+"="+c.value+c.flag, func(t *testing.T) {
			t.Setenv(c.variable, c.value)
			args := []string{}
			if c.flag != "" {
				args = append(args, c.flag)
			}
			if _, _, errs := check(t, args...); !strings.Contains(errs, c.want) {
				t.Errorf("got %s", errs)
			}
		})
	}
}

func TestSettings_Discovery(t *testing.T) {
	t.Setenv("BTRMESH_DISCOVER", "maybe")
	code, _, errs := check(t, "--name", "a")
	if code != problem.ExitUsage || !strings.Contains(errs, `--discover must be on or off, not "maybe"`) {
		t.Errorf("exit %d, %s", code, errs)
	}
	if code, _, errs := check(t, "--name", "a", "--discover", "off"); code != 0 {
		t.Errorf("off: exit %d, %s", code, errs)
	}
}

func TestSettings_RejectsInvalidFile(t *testing.T) {
	for text, want := range map[string]string{
		"alias = \"x\"\n[web]\nlisten = \"\"\n": `config.toml:1:1: unknown key "alias"`,
		"\n  port = 1\n  prot = 2\n":            `config.toml:3:3: unknown key "prot"`,
		"port = \"x\"":                          "config.toml:1:",
		"port = 70000":                          "config.toml: port must be a number from 1 to 65535, not 70000",
		"\nport = -1":                           "config.toml: port must be a number from 1 to 65535, not -1",
		"log = \"x\"":                           "config.toml:1:",
		"port = [1]":                            "port has the wrong kind of value",
		"listen = \"7945\"":                     `config.toml:1:10: listen must be ADDR:PORT, such as :7945, not "7945"`,
		"[pools]\ntank = \"\"":                  "config.toml: pools.tank is empty",
		"name":                                  "config.toml:1:",
		"port = 1\nlisten = \":2\"":             "port and listen exclude each other",
		"[log]\nlevel = \"loud\"":               `config.toml:2:9: log.level must be debug, info, warn or error, not "loud"`,
		"discover = \"perhaps\"":                `discover must be on or off, not "perhaps"`,
		"discover = 1.5":                        "config.toml: discover must be on or off",
		"[log]\nformat = \"xml\"":               `config.toml:2:10: log.format must be text or json, not "xml"`,
	} {
		code, _, errs := check(t, "--config", config(t, text))
		if code != problem.ExitUsage || !strings.Contains(errs, want) {
			t.Errorf("%q: exit %d, %s", text, code, errs)
		}
	}
	code, _, errs := check(t, "--config", "/nonexistent/config.toml")
	if code != problem.ExitUsage || !strings.Contains(errs, "cannot read the configuration") {
		t.Errorf("a file that was asked for: exit %d, %s", code, errs)
	}
}

func TestInit_IsIdempotent(t *testing.T) {
	dir := t.TempDir()
	args := []string{"init", "--state", filepath.Join(dir, "state"), "--config", filepath.Join(dir, "etc", "config.toml")}
	_, first, errs := runArgs(t, append(args, "--name", "nas-a")...)
	wantPart(t, "init", first, "✓ nas-a is initialised. Its ID is ")
	wantPart(t, "init", errs, "")
	_, again, _ := runArgs(t, append(args, "--json")...)
	wantPart(t, "second init", again, `"kind":"init"`)
	wantPart(t, "second init", again, `"name":"nas-a"`)
	wantPart(t, "second init", again, `"created":false`)
	code, _, errs := runArgs(t, append(args, "--name", "nas-b")...)
	if code != problem.ExitConflict || !strings.Contains(errs, "already names this appliance nas-a") {
		t.Errorf("another name: exit %d, %s", code, errs)
	}
	code, _, errs = runArgs(t, "init", "--state", filepath.Join(dir, "s2"), "--config", filepath.Join(dir, "c2"),
		"--name", "not/a name")
	if code != problem.ExitUsage || !strings.Contains(errs, `"not/a name" cannot be the name of an appliance`) {
		t.Errorf("a bad name: exit %d, %s", code, errs)
	}
	if _, err := os.Stat(filepath.Join(dir, "s2")); err == nil {
		t.Error("a refused init made a state directory")
	}
}

func TestInit_NamesPackagedInstallation(t *testing.T) {
	dir := t.TempDir()
	path := config(t, "# name = \"nas-a\"\n[log]\nlevel = \"warn\"\n")
	args := []string{"init", "--state", filepath.Join(dir, "state"), "--config", path}
	for _, more := range [][]string{{"--name", "nas-x"}, nil} {
		_, out, errs := runArgs(t, append(args, more...)...)
		wantPart(t, "init", out+errs, "nas-x")
	}
	c, err := readSettings(path, true)
	if err != nil || c.Name != "nas-x" || c.Log.Level.String() != "WARN" {
		t.Errorf("the configuration is %+v, %v", c, err)
	}
}

func TestTimeout_FromEnvironment(t *testing.T) {
	t.Setenv("BTRMESH_TIMEOUT", "soon")
	code, _, errs := runArgs(t, "task", "list", "--socket", "/nonexistent")
	if code != problem.ExitUsage || !strings.Contains(errs, `cannot read --timeout "soon"`) {
		t.Errorf("exit %d, %s", code, errs)
	}
	if slowTimeout < defaultTimeout || defaultTimeout != 10*time.Second {
		t.Error("the documented timeout is 10s")
	}
}

func TestFirstLabel_UnnamedHost(t *testing.T) {
	for host, want := range map[string]string{
		"localhost": "", "localhost.localdomain": "", "(none)": "", "": "", "Tower.example": "tower", "nas-a": "nas-a",
	} {
		if got := firstLabel(host); got != want {
			t.Errorf("%q gives %q, want %q", host, got, want)
		}
	}
}

func TestSettings_ReportsInvalidAlerts(t *testing.T) {
	for text, want := range map[string]string{
		"mail = \"me@example.org\"":                "alerts.mail needs alerts.server",
		"mial = \"me@example.org\"\nhartbeat = []": "config.toml:2:1: unknown key \"alerts.mial\".\n  ",
		"quiet = \"at night\"":                     `config.toml:2:9: alerts.quiet must be a time range such as 22:00-07:00, not "at night"`,
	} {
		code, _, errs := check(t, "--config", config(t, "[alerts]\n"+text))
		if code != problem.ExitUsage || !strings.Contains(errs, want) {
			t.Errorf("%s: exit %d, %s", text, code, errs)
		}
	}
	c, err := readSettings(config(t,
		"[alerts]\nwebhook = \"https://example.org\"\nquiet = \"22:00-07:00\"\nmail = \"\""), true)
	if a := c.Alerts; err != nil || a.Webhook != "https://example.org" || a.Quiet.Always() {
		t.Errorf("alerts are %+v, %v", a, err)
	}
}

func TestSettings_EmptyVariableSelectsDefault(t *testing.T) {
	args := []string{"--config", config(t, "")}
	for _, name := range []string{"NAME", "STATE", "SOCKET", "LISTEN", "DISCOVER", "POOLS", "TIMEOUT"} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("BTRMESH_"+name, "")
			_, stdout, stderr := check(t, args...)
			wantPart(t, "output", stdout+stderr, "udp :7945, socket "+defaultSocket)
		})
	}
}

func TestDaemonCheck_ValidatesAlerts(t *testing.T) {
	for text, invalid := range map[string]bool{
		"mail='a@example.org'\nserver='smtp://me:canary/# x@127.0.0.1:1'":       false,
		"mail='a@example.org'\nserver='smtp://me@127.0.0.1'\npassword='canary'": false,
		"mail='a@example.org'\nserver='smtp://127.0.0.1'\npassword='canary'":    true,
		"mail='a@example.org'\nserver='smtp://me:canary'":                       true,
		"mail='nonsense'\nserver='smtp://127.0.0.1'":                            true,
		"command='/nonexistent/notify canary'":                                  true,
		"ntfy='http://canary@127.0.0.1/'":                                       true,
		"gotify='http://127.0.0.1/?token=canary'":                               true,
		"telegram='http://127.0.0.1/botcanary/sendMessage'":                     true,
		"ca='/dev/null'":                        true,
		"webhook='127.0.0.1/canary'":            true,
		"heartbeat='http://127.0.0.1/%canary%'": true,
	} {
		code, stdout, stderr := check(t, "--name", "a", "--config", config(t, "[alerts]\n"+text))
		reported := strings.Contains(stderr, "alerts cannot be delivered")
		if (code != 0) != invalid || reported != invalid || strings.Contains(stdout+stderr, "canary") {
			t.Errorf("%q: exit %d, invalid %v\n%s%s", text, code, invalid, stdout, stderr)
		}
	}
}

func TestInit_KeepsEmptyNameKey(t *testing.T) {
	path := config(t, "name = ''\n")
	code, _, stderr := runArgs(t, "init", "--state", t.TempDir()+"/state", "--config", path, "--name", "nas-a")
	if code != problem.ExitUsage || !strings.Contains(stderr, "empty name") {
		t.Errorf("init: exit %d, %s", code, stderr)
	}
	if code, _, stderr := check(t, "--config", path); code != 0 {
		t.Errorf("init damaged the file: %s", stderr)
	}
}
