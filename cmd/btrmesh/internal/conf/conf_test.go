package conf_test

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"btrmesh/cmd/btrmesh/internal/conf"
	"btrmesh/mesh/alert"
	"btrmesh/mesh/core/plan"
	"btrmesh/mesh/web"
)

func wantConfig(t *testing.T, text string, want conf.Config) {
	t.Helper()
	got, err := conf.Parse("config.toml", []byte(text))
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("Parse(%q): %v (-want +got)\n%s", text, err, diff)
	}
}

// Each fixture was written by "btrmesh init --name nas-a" of the release that it is named after.
func TestParse_ReleaseFixtures(t *testing.T) {
	pools := map[string]string{"tank": "/mnt2/tank"}
	example := regexp.MustCompile(`(?m)^# (\[\w+\]|\w+ = )`)
	withWeb := conf.Config{
		Name: "nas-a", Port: 7945, Pools: pools, MetricsListen: "127.0.0.1:9745",
		Alerts: alert.Config{
			Mail: "me@example.org", Server: "smtp://me@mail.example.org:587", Password: "...", From: "nas@example.org",
			Ntfy: "https://ntfy.sh/TOPIC", Gotify: "https://gotify.example.org/message?token=TOKEN",
			Telegram: "https://api.telegram.org/botTOKEN/sendMessage?chat_id=CHAT",
			Slack:    "https://...", Discord: "https://...", Teams: "https://...", CA: "/etc/btrmesh/ca.pem",
			Webhook: "https://...", Heartbeat: "https://...", Command: "/usr/local/bin/notify",
			Quiet: plan.Window{Begin: 22 * 60, End: 7 * 60},
		},
		Web: web.Settings{
			Listen: "0.0.0.0:8485", Hosts: "nas.example.org", Certificate: "/etc/btrmesh/web.crt", Key: "/etc/btrmesh/web.key",
			BasePath: "/btrmesh",
		},
	}
	withHooks := withWeb
	withHooks.HookTimeout = 10 * time.Minute
	for release, withExamples := range map[string]conf.Config{
		"999400e": {Name: "nas-a", Port: 7945, NoDiscovery: true, Pools: pools},
		"07e4518": {Name: "nas-a", Port: 7945, Pools: pools, MetricsListen: "127.0.0.1:9745", Alerts: alert.Config{
			Mail: "me@example.org", Server: "smtp://me:password@mail.example.org:587",
			Webhook: "https://...", Heartbeat: "https://...", Command: "/usr/local/bin/tell-me",
			Quiet: plan.Window{Begin: 22 * 60, End: 7 * 60},
		}},
		"eca60df":  withWeb,
		"829dfe29": withWeb,
		"09c29e16": withWeb,
		"6018cfc7": withWeb,
		"e39943f6": withHooks,
	} {
		content, err := os.ReadFile("testdata/" + release + ".toml")
		if err != nil {
			t.Fatal(err)
		}
		wantConfig(t, string(content), conf.Config{Name: "nas-a"})
		text := strings.Replace(string(content), `# name = "nas-a"`, "", 1)
		wantConfig(t, example.ReplaceAllString(text, "$1"), withExamples)
	}
}

func TestParse_FormsAcceptedByReleases(t *testing.T) {
	for text, want := range map[string]conf.Config{
		`pools = { tank = "/x" }`:      {Pools: map[string]string{"tank": "/x"}},
		"[POOLS]\n'WD.Disk' = '/x'":    {Pools: map[string]string{"WD.Disk": "/x"}},
		`log = { Format = "json" }`:    {Log: conf.Log{JSON: true}},
		`log.level = "WARN"`:           {Log: conf.Log{Level: slog.LevelWarn}},
		`log.level = "info+2"`:         {Log: conf.Log{Level: slog.LevelInfo + 2}},
		`Port = 7_000`:                 {Port: 7000},
		`port = "7000"`:                {Port: 7000},
		`port = 0x1b58`:                {Port: 7000},
		"port = 0\nlisten = ':1'":      {Listen: ":1"},
		"port = 1\nlisten = ''":        {Port: 1},
		`listen = "127.0.0.1:"`:        {Listen: "127.0.0.1:"},
		`name = 42`:                    {Name: "42"},
		"state = '/a'\nsocket = '/b'":  {State: "/a", Socket: "/b"},
		"name=''\nstate=''\nsocket=''": {},
		"discover=''\nlog.level=''":    {},
		"log.format=''\n[pools]":       {},
		"[alerts]\nquiet=''\nmail=''":  {},
		`alerts.server = "no URL"`:     {Alerts: alert.Config{Server: "no URL"}},
	} {
		wantConfig(t, text, want)
	}
}

func TestParse_ListsTenUnknownKeys(t *testing.T) {
	for _, c := range []struct{ head, item, want string }{
		{"", "k%d = 1\n", `unknown key "k0"`},
		{"", "[t%d]\n", `unknown key "t0"`},
		{"[log]\n", "k%d = 1\n", `unknown key "log.k0"`},
	} {
		content := []byte(c.head)
		for i := range 100 {
			content = fmt.Appendf(content, c.item, i)
		}
		_, err := conf.Parse("config.toml", content)
		invalid, ok := errors.AsType[*conf.InvalidError](err)
		if !ok || len(invalid.Problems) != 10 || !strings.Contains(invalid.Problems[0], c.want) {
			t.Errorf("%q: got %.300v, want 10 problems starting with %q", c.head+c.item, err, c.want)
		}
	}
}

func TestParse_RejectsDuplicateKeys(t *testing.T) {
	for _, text := range []string{"port=1\nport=2", "[pools]\na='/a'\na='/b'", "pools={a='/a',a='/b'}", "[log]\n[log]"} {
		if _, err := conf.Parse("config.toml", []byte(text)); err == nil {
			t.Errorf("Parse(%q) succeeded", text)
		}
	}
}

func TestParse_ErrorsOmitSecrets(t *testing.T) {
	for _, value := range []string{`ZZZ`, `"a"ZZZ"`, `"a\ZZZ"`, `"ZZZ`, `["ZZZ"]`, `1ZZZ`, `{ZZZ = 1}`} {
		_, err := conf.Parse("config.toml", []byte("[alerts]\npassword = "+value))
		if err == nil || strings.ContainsAny(err.Error(), "Z+") || !strings.HasPrefix(err.Error(), "config.toml:2:") {
			t.Errorf("password = %s: %v", value, err)
		}
	}
}

func TestLoad_SizeLimit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "config.toml")
	if err := os.WriteFile(path, []byte(strings.Repeat("#", 64<<10)), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := conf.Load(path); err != nil {
		t.Errorf("64 KiB: %v", err)
	}
	for _, size := range []int64{64<<10 + 1, 4 << 30} {
		if err := os.Truncate(path, size); err != nil {
			t.Fatal(err)
		}
		if _, err := conf.Load(path); err == nil || !strings.Contains(err.Error(), "larger than 64 KiB") {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
}

func TestChanged(t *testing.T) {
	a := conf.Config{Name: "a", Pools: map[string]string{"kept": "/k", "gone": "/g", "moved": "/1"}}
	b := conf.Config{Name: "a", Pools: map[string]string{"kept": "/k", "new": "/n", "moved": "/2"}}
	b.Alerts.Password = "secret"
	want := []string{"alerts.password", "pools.gone", "pools.moved", "pools.new"}
	if diff := cmp.Diff(want, conf.Changed(a, b)); diff != "" {
		t.Error(diff)
	}
}
