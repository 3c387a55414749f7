//go:build root

package protect

import (
	"path/filepath"
	"testing"

	"btrmesh/test/support/lab"
)

// placeLab has the share photos on a, with one task to a pool of b or to a vault. b is also the spare for a recovery.
type placeLab struct {
	a, b    *lab.Appliance
	share   string
	isVault bool
	from    []string // the flags that read the place without a daemon
}

// inPoolAndVault runs a test for each kind of place. The source and the place keep as few snapshots as they can.
func inPoolAndVault(t *testing.T, test func(*testing.T, placeLab)) {
	t.Helper()
	t.Run("pool", func(t *testing.T) {
		a, b, share := lab.TwoPaired(t)
		test(t, placeLab{a: a, b: b, share: share, from: []string{"--from", b.Pool.Path()}})
	})
	t.Run("vault", func(t *testing.T) {
		nodes := lab.New(t, "nas-a", "nas-b").Nodes
		l := placeLab{a: nodes[0], b: nodes[1], share: nodes[0].Share("photos"), isVault: true}
		dir, key := filepath.Join(lab.MountExt4(t, "256M"), "vault"), filepath.Join(l.a.Dir, "key")
		l.a.Start()
		l.b.Start()
		l.a.Must("vault", "add", "usb", dir, "--key-file", key)
		l.from = []string{"--from", dir, "--key-file", key}
		test(t, l)
	})
}

// start adds the task of photos, and waits for its first run.
func (l placeLab) start(keep string) {
	l.addTask("photos", "copy", keep)
	l.run()
}

func (l placeLab) addTask(share, name, keep string) {
	to := "nas-b"
	if l.isVault {
		to = "usb"
	}
	l.a.Must("task", "add", share, "--to", to, "--name", name, "--every", "1h", "--keep-source", "1", "--keep-target", keep)
}

func (l placeLab) run() { l.a.Must("task", "run", "copy", "--wait") }

// takeOver returns the command that makes the share live on b.
func (l placeLab) takeOver() []string {
	if l.isVault {
		return append([]string{"recover", "--yes"}, l.from...)
	}
	return []string{"failover", "photos@nas-a", "--yes"}
}
