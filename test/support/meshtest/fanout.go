package meshtest

import (
	"time"
)

func ThrottledShare(pace int) func(a *Member) {
	return func(a *Member) {
		a.NewBigShare("photos")
		a.Volume.Slow(pace)
	}
}

// WantOthersSucceeded checks that the first run succeeded for every target except to[0].
func WantOthersSucceeded(f *Cluster, a *Member, to []*Member, tasks []string) {
	f.T.Helper()
	time.Sleep(8 * time.Second)
	for i, m := range to[1:] {
		m.WantReplicaOf(a, "photos")
		if got := a.RunLog(tasks[i+1])[0]; got != "1 full ok" {
			f.T.Errorf("run of %s: %s", tasks[i+1], got)
		}
	}
}
