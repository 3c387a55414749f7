package conf_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"btrmesh/cmd/btrmesh/internal/conf"
	"btrmesh/mesh/alert"
)

func TestParse_TypedVariants(t *testing.T) {
	for text, want := range map[string]conf.Config{
		"\ufeffport = 1":                         {Port: 1},
		"\xff\xfep\x00o\x00r\x00t\x00=\x001\x00": {Port: 1},
		"# it's caf\xe9\nport = 1":               {Port: 1},
		`discover = false`:                       {NoDiscovery: true},
		`discover = true`:                        {},
		`discover = "No"`:                        {NoDiscovery: true},
		`log.level = "INFO"`:                     {},
		`log.level = "Warning"`:                  {Log: conf.Log{Level: slog.LevelWarn}},
		`log.format = "JSON"`:                    {Log: conf.Log{JSON: true}},
		`name = "NAS-A "`:                        {Name: "nas-a"},
		`hooks.timeout = "10 min"`:               {HookTimeout: 10 * time.Minute},
		`hooks.timeout = 90`:                     {HookTimeout: 90 * time.Second},
		`hooks.timeout = ""`:                     {},
		`alerts.quiet = "off"`:                   {},

		"alerts.mail = ['a@x', # me\n'b@x',\n]\nalerts.server = 's'": {
			Alerts: alert.Config{Mail: "a@x, b@x", Server: "s"},
		},
	} {
		wantConfig(t, text, want)
	}
}

func TestParse_InvalidHookTimeout(t *testing.T) {
	for _, value := range []string{`0`, `-5`, `"off"`, `"5M"`, `true`} {
		if _, err := conf.Parse("config.toml", []byte("hooks.timeout = "+value)); err == nil || !strings.Contains(err.Error(), "hooks.timeout") {
			t.Errorf("%s: got %v, want an error about the key", value, err)
		}
	}
}

func TestParse_PreservesStrings(t *testing.T) {
	for written, want := range map[string]string{
		"'\u00a0#\\'":               "\u00a0#\\",
		"\"\\\"\u00a0\"":            "\"\u00a0",
		"\"\"\"a\"\n\u00a0\"\"\"\"": "a\"\n\u00a0\"",
		"'''a'\n\u00a0'''":          "a'\n\u00a0",
	} {
		wantConfig(t, "alerts.password = "+written, conf.Config{Alerts: alert.Config{Password: want}})
	}
}

func TestParse_NamesWhatAnEditorDid(t *testing.T) {
	for text, want := range map[string]string{
		"\n\u00a0port = 1":                "non-breaking",
		"port\u202f= 1":                   "non-breaking",
		"alerts.password = 'caf\xe9'":     "alerts.password is not text in UTF-8",
		"alerts.mail = ['ren\xe9@x.org']": "alerts.mail is not text in UTF-8",
		"pools.tank = '/mnt/caf\xe9'":     "pools.tank is not text in UTF-8",
	} {
		if _, err := conf.Parse("config.toml", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want an error with %q", text, err, want)
		}
	}
}
