package peers

import (
	"strings"
	"testing"
)

func TestUsableWebURL(t *testing.T) {
	const lan, loopback = "192.0.2.7:7945", "127.0.0.1:7945"
	for _, c := range []struct{ announced, reachedAt, want string }{
		{"https://nas.example:9000/btrmesh/", lan, "https://nas.example:9000/btrmesh/"},
		{"https://192.0.2.8:8485/", "", "https://192.0.2.8:8485/"},
		{"https://0.0.0.0:8485/", lan, "https://192.0.2.7:8485/"},
		{"https://[::]:8485/a/b/", "[2001:db8::1]:7945", "https://[2001:db8::1]:8485/a/b/"},
		{"http://127.0.0.1:4000/", loopback, "http://127.0.0.1:4000/"},

		{"", lan, ""},
		{"https://[::]:8485/", "", ""},
		{"https://[::]:8485/", "[fe80::1%eth0]:7945", ""},
		{"http://127.0.0.1:8485/", lan, ""},
		{"http://127.0.0.1:8485/", "", ""},
		{"http://[::ffff:127.0.0.1]:8485/", lan, ""},
		{"http://LOCALHOST.:8485/", lan, ""},
		{"http://127.1:8485/", lan, ""},
		{"http://0x7f000001:8485/", lan, ""},
		{"javascript:alert(1)", lan, ""},
		{"ftp://nas:21/", lan, ""},
		{"https://user@nas:8485/", lan, ""},
		{"https://nas:8485/?do=purge", lan, ""},
		{"https://nas:8485/#x", lan, ""},
		{"https://nas:8485", lan, ""},
		{"https://nas:8485/../", lan, ""},
		{"https://nas:8485/a b/", lan, ""},
		{"https://nas:99999/", lan, ""},
		{"https://:8485/", lan, ""},
		{"https://nas:8485/" + strings.Repeat("a/", maxWebURL), lan, ""},
	} {
		if got := usableWebURL(c.announced, c.reachedAt); got != c.want {
			t.Errorf("usableWebURL(%q, %q) = %q, want %q", c.announced, c.reachedAt, got, c.want)
		}
	}
}
