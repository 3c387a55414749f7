package conf_test

import (
	"strings"
	"testing"

	"btrmesh/cmd/btrmesh/internal/conf"
	"btrmesh/mesh/web"
)

func TestParse_WebSettings(t *testing.T) {
	for text, want := range map[string]web.Settings{
		`listen = "OFF"`:   {Listen: "off"},
		`listen = false`:   {Listen: "off"},
		`listen = ":8485"`: {Listen: ":8485"},
		`listen = ""`:      {},
		`hosts = ["NAS.lan:443", "http://b:8080/"]`: {Hosts: "nas.lan, b:8080"},
		`hosts = "a,[fd00::1]:81"`:                  {Hosts: "a, [fd00::1]:81"},
		`base_path = "apps/btrmesh/"`:               {BasePath: "/apps/btrmesh"},
		`base_path = "/"`:                           {},
	} {
		if got, err := conf.Parse("config.toml", []byte("[web]\n"+text)); err != nil || got.Web != want {
			t.Errorf("%s: got %+v, %v; want %+v", text, got.Web, err, want)
		}
	}
}

func TestParse_InvalidWebSettings(t *testing.T) {
	for _, text := range []string{
		`listen = 8485`, `listen = true`, `hosts = "*"`, `hosts = "nas/btrmesh"`, `base_path = "/a/../b"`,
		`base_path = "https://nas/b"`, `key = "/key.pem"`,
	} {
		key := "web." + strings.Fields(text)[0]
		if _, err := conf.Parse("config.toml", []byte("[web]\n"+text)); err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("%s: got %v, want an error about %s", text, err, key)
		}
	}
}
