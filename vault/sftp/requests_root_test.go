//go:build root

package sftp_test

import (
	"fmt"
	"os"
	"regexp"
	"testing"
	"time"

	"btrmesh/test/support/sftptest"
	"btrmesh/vault/backend"
	"btrmesh/vault/sftp"
)

//test:full
func TestClient_OrderOfRequests(t *testing.T) {
	server := sftptest.Start(t, t.TempDir())
	must(t, server.Configure("MaxSessions 1\nForceCommand exec $(ls /usr/lib*/*ssh/sftp-server | head -1) -e -l VERBOSE 2>requests"))
	client := prepared(t, configFor(t, server, "vault"))
	h, content := randomPack(10)
	must(t, client.Save(t.Context(), h, content))
	for i := range 256 {
		must(t, os.MkdirAll(fmt.Sprintf("%s/vault/data/%02x", server.Home, i), 0o755))
	}
	server.RoundTrip.Store(int64(20 * time.Millisecond))
	_, err := countListed(t, client, backend.Pack)
	must(t, err)
	requests, err := os.ReadFile(server.Home + "/requests")
	must(t, err)
	for rule, pattern := range map[string]string{
		"a file is flushed before it gets its name": `(?s)fsync "\S+-tmp-\w+".*posix-rename`,
		"its name is flushed":                       `(?s)posix-rename.*fsync "vault/data/.."`,
		"the name of its directory is flushed":      `(?s)posix-rename.*fsync "vault/data"`,
		"directories are listed in parallel":        `(opendir \S+\s+){2}`,
	} {
		if !regexp.MustCompile(pattern).Match(requests) {
			t.Errorf("the log does not show that %s:\n%.2000s", rule, requests)
		}
	}
}

//test:full
func TestSpare_ServesOnlyTheSameLogin(t *testing.T) {
	server := sftptest.Start(t, t.TempDir())
	config := configFor(t, server, "vault")
	config.Spare = new(sftp.Spare)
	t.Cleanup(config.Spare.Close)
	for range 3 {
		must(t, prepared(t, config).Close())
	}
	if n := server.Connections.Load(); n != 1 {
		t.Errorf("three clients took %d connections", n)
	}
	otherLogin, unconfirmed := config, config
	otherLogin.Login = password(t, "wrong")
	unconfirmed.HostKey = sftp.HostKey{}
	wantError(t, open(t, otherLogin).Prepare(t.Context()), sftp.ErrLoginRefused)
	wantError(t, open(t, unconfirmed).Prepare(t.Context()), backend.ErrUnavailable)
}
