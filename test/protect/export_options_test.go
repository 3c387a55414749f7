package protect

import (
	"strings"
	"testing"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestExport_CoversEverySettingThatIsNoSecret(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, b *meshtest.Member) {
		a.MustAddVault("usb")
		_, err := a.AddAlertChannel(a.Ctx(), control.AddAlertChannel{Kind: "ntfy", Name: "phone", URL: "http://127.0.0.1:1/canary"})
		a.Check(err)
		a.WantSynced()
		plain := a.MustExport()
		const changed = `[[local]]
site = 'office'
gateway-limit = '2M'
web-hosts = ['nas.example.org']

[[appliance]]
name = 'nas-b'
limit = '1M on mon-fri 08:00-18:00, else off'
lanes = 'tcp'
addresses = ['127.0.0.9:8484']

[[vault]]
name = 'usb'
limit = '500K'

[[alert]]
name = 'phone'
report = 'weekly'

[[share]]
name = 'tank:photos'
guard = '20%'
`
		a.WantApplied(control.Apply{TOML: changed}, 9)
		exported := a.MustExport()
		for line := range strings.Lines(changed) {
			if !strings.Contains(exported, line) {
				t.Errorf("the export lacks %q:\n%s", line, exported)
			}
		}
		if strings.Contains(exported, "canary") {
			t.Errorf("the export has a secret:\n%s", exported)
		}
		a.WantApplied(control.Apply{TOML: exported}, 0)
		a.WantApplied(control.Apply{TOML: plain + "[[share]]\nname = 'tank:photos'\nguard = 'default'\n"}, 9)
		if got := a.MustExport(); got != plain {
			t.Errorf("got:\n%s\nwant:\n%s", got, plain)
		}

		const guard = "[[replica]]\nname = 'docs@nas-a'\nguard = 'rotating'\n"
		b.WantApplied(control.Apply{TOML: guard}, 1)
		wantWords(t, b.MustExport(), guard)
	})
}

func TestApply_ChecksEveryOptionBeforeItChangesOne(t *testing.T) {
	meshtest.WithQuickStart(t, func(_ *meshtest.Cluster, a, _ *meshtest.Member) {
		before := a.MustExport()
		for _, bad := range []string{"lanes = 'pigeon'", "limit = 'soon'", "colour = 'red'"} {
			_, err := a.Apply(a.Ctx(), control.Apply{TOML: "[[local]]\nsite = 'office'\n[[appliance]]\nname = 'nas-b'\n" + bad})
			if err == nil || !strings.HasPrefix(problem.AsError(err).Msg.String(), "line 5: ") || a.MustExport() != before {
				t.Errorf("%s: got %v, and the export:\n%s", bad, err, a.MustExport())
			}
		}
		applied, err := a.Apply(a.Ctx(), control.Apply{TOML: "[[vault]]\nname = 'cloud'\nlimit = '1M'\n"})
		a.Check(err)
		wantWords(t, strings.Join(phrase.Strings(applied.Warnings), "\n"), `line 1: ignored, because there is no vault "cloud"`)
	})
}
