//go:build root

package digest_test

import (
	"bytes"
	"os"
	"testing"

	"btrmesh/test/support/btrfstest"
)

func TestTree_ReportsDamageAndContinues(t *testing.T) {
	p := newPair(t)
	text := bytes.Repeat([]byte("only here "), 1000)
	must(t, os.MkdirAll(p.path("dir/deep"), 0o755))
	must(t, os.WriteFile(p.path("dir/corrupt"), text, 0o600))
	must(t, os.WriteFile(p.path("dir/intact"), []byte("x"), 0o600))
	must(t, os.WriteFile(p.path("dir/deep/file"), []byte("x"), 0o600))
	_, _, sourceAt, replicaAt := p.replicate()
	btrfstest.Corrupt(t, p.from, text)

	source, replica := open(t, sourceAt, 0), open(t, replicaAt, 0)
	wantDifferences(t, source, replica, "dir/corrupt: cannot be read on the target")
	wantDifferences(t, replica, source, "dir/corrupt: cannot be read on the source")
	ours, theirs := all(t, source, "."), all(t, replica, ".")
	if len(ours) != 3 || !ours[1].Damaged || ours[0] != theirs[0] || ours[2] != theirs[2] {
		t.Errorf("want only dir to be damaged:\n%v\n%v", ours, theirs)
	}
}
