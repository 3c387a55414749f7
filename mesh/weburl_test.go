package mesh

import (
	"testing"
	"time"

	"btrmesh/mesh/control"
)

func TestWebURL_ReachesOtherMembers(t *testing.T) {
	withPair(t, 300, func(f *cluster, a, b *member, _ string) {
		for _, step := range []struct{ announced, want string }{
			{"https://0.0.0.0:9000/btrmesh/", "https://10.0.0.2:9000/btrmesh/"},
			{"http://127.0.0.1:8485/", ""},
			{"https://nas-b.example:8485/", "https://nas-b.example:8485/"},
			{"javascript:alert(1)", ""},
			{"https://10.0.0.2:8485/", "https://10.0.0.2:8485/"},
			{"", ""},
		} {
			b.peers.SetWebURL(step.announced)
			time.Sleep(time.Second)
			status, err := a.api.Status(a.ctx(), control.StatusRequest{})
			if err != nil {
				a.t.Fatal(err)
			}
			if got := status.Appliances[1].WebURL; got != step.want {
				a.t.Errorf("after announcing %q, the URL is %q, want %q", step.announced, got, step.want)
			}
		}
	})
}
