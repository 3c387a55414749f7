//go:build root

package browser

import (
	"os/exec"
	"strings"
	"testing"
)

// isAnswered reports whether the web UI answers a request that h sends to an address. It redirects plain HTTP.
func (h host) isAnswered(address string) bool {
	const request = `exec 3<>"/dev/tcp/$0/8485" && printf 'GET / HTTP/1.0\r\nHost: %s\r\n\r\n' "$0" >&3 && read -r -t 20 line <&3 && echo "$line"`
	line := append(h.enter(), "bash", "-c", request, address)
	answer, err := exec.Command(line[0], line[1:]...).Output()
	return err == nil && strings.HasPrefix(string(answer), "HTTP/")
}

//test:full
func TestWeb_AnswersOnlyNearbyClientsByDefault(t *testing.T) {
	nas, laptop := newHomeNetwork(t)
	const public = "203.0.113.5"
	command(t, "ip", "-n", nas.namespace, "addr", "add", public+"/28", "dev", "eth0")
	command(t, "ip", "-n", nas.namespace, "route", "add", "default", "via", laptop.address)
	a := nas.start(t, "nas-a")
	want := func(client string, isAnswered bool) {
		t.Helper()
		command(t, "ip", "-n", laptop.namespace, "addr", "replace", client+"/32", "dev", "eth0")
		command(t, "ip", "-n", laptop.namespace, "route", "replace", public, "dev", "eth0", "src", client)
		if !laptop.reaches(host{address: public}, "8485") {
			t.Fatalf("%s has no route to the web UI", client)
		}
		if got := laptop.isAnswered(public); got != isAnswered {
			t.Errorf("%s gets an answer: %t", client, got)
		}
	}
	const stranger = "198.51.100.7"
	a.run(t, "web", "setup")
	for _, client := range []string{"10.9.8.7", "100.100.1.2", "203.0.113.9"} {
		want(client, true)
	}
	want(stranger, false)

	a.setPassword(t)
	a.run(t, "web", "listen", "0.0.0.0:8485")
	want(stranger, true)
	a.run(t, "web", "setup") // for a forgotten password
	want(stranger, true)

	a.run(t, "web", "listen", "127.0.0.1:8485")
	a.run(t, "web", "setup")
	want(stranger, false)
}
