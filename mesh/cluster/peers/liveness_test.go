package peers

import (
	"testing"
	"time"

	"btrmesh/stream"
)

func TestView_ConnectedPeerMayDisproveItsDeath(t *testing.T) {
	silent, answered := &stream.Link{Received: 1}, &stream.Link{Received: 2}
	for name, c := range map[string]struct {
		then   signs
		online bool
	}{
		"answers the ping": {signs{link: answered}, true},
		"stays silent":     {signs{link: silent}, false},
		"we are starved":   {signs{link: silent, isStarved: true}, true},
		"connection ends":  {signs{isStarved: true}, false},
	} {
		var v View
		now := time.Now()
		v.poll(signs{link: silent, answers: true}, now, now)
		now = now.Add(10 * time.Second)
		if v.poll(signs{link: silent}, now, now); !v.Online {
			t.Fatal("a rumour made the peer offline")
		}
		now = now.Add(doubtTime)
		if v.poll(c.then, now, now); v.Online != c.online {
			t.Errorf("%s: online is %v", name, v.Online)
		}
	}
}
