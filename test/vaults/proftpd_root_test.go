//go:build root

package vaults

import (
	"regexp"
	"strings"
	"syscall"
	"testing"

	"btrmesh/test/support/lab"
	"btrmesh/test/support/sftptest"
)

//test:full
func TestSSH_ProFTPDAcceptsThePrintedKey(t *testing.T) {
	t.Parallel()
	l := lab.New(t, "nas-a", "nas-b")
	a, spare, server := l.Nodes[0], l.Nodes[1], l.Reach(sftptest.StartProFTPD(t, t.TempDir()))
	withPrintedKey := func(on *lab.Appliance, command ...string) {
		command = append(command, sftptest.Location(server.Address, "vault"), "--key-file", a.Dir+"/key", "--host-key", server.Fingerprint)
		_, refusal, _ := on.Run(command...)
		key := regexp.MustCompile(`(?s)---- BEGIN.* KEY ----`).FindString(refusal)
		must(t, server.Authorize(strings.ReplaceAll(key, "\n  ", "\n")))
		on.Must(command...)
	}
	startWithPhotos(t, a)
	withPrintedKey(a, "vault", "add", "box")
	a.Must("protect", "--to", "box", "--yes")
	a.Must("sync")
	a.Must("vault", "prune", "box")
	a.Kill(syscall.SIGTERM)
	spare.Start()
	withPrintedKey(spare, "recover", "--yes", "--from")
	lab.MustRun(t, "diff", "-r", a.Pool.Path()+"/photos", spare.Pool.Path()+"/photos")
}
