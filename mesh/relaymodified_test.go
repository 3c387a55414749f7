package mesh

import (
	"strings"
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestRelay_FullRunReplacesCopyThatWasMadeWritable(t *testing.T) {
	withRelay(t, func(f *cluster, a, b, c, _ *member) {
		const replica = "photos@nas-a@nas-b"
		c.check(c.fake.MakeWritable(strings.TrimPrefix(c.newestPath(replica), "/fake/tank/")))
		time.Sleep(20 * time.Minute)
		relay := b.overview().Send[0]
		b.wantFirstHint("sudo btrmesh task run " + relay.Name + " --full")
		b.trigger(relay.Name, true)
		time.Sleep(5 * time.Minute)
		if got := b.shown(relay.Name); got.State != control.StateOK {
			f.t.Errorf("the relay is %s: %s", got.State, got.Reason)
		}
		_, err := c.RestoreReplica(c.ctx(), control.RestoreReplica{Replica: replica, As: "copy"})
		c.check(err)
		c.wantFile("copy", "one", "1")

		a.write("photos", map[string]string{"one": "later"})
		time.Sleep(5 * time.Minute)
		c.wantFile(c.newestPath(replica), "one", "later")
	})
}
