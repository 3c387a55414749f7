package vaultjobs

import (
	"testing"
	"time"

	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/state"
	"btrmesh/vault/repo"
)

func TestIsProbeDue_LetsAnAutomountExpire(t *testing.T) {
	for idle, want := range map[time.Duration]bool{30 * time.Minute: false, 2 * time.Hour: true} {
		status := vaultpool.Status{ProbedAt: time.Now().Add(-idle), IsAutomounted: true}
		if got := isProbeDue("/mnt/usb/vault", status, false); got != want {
			t.Errorf("after %v, a probe is due: %t", idle, got)
		}
	}
}

func TestDueCheck_ReadsEverythingInDailyParts(t *testing.T) {
	const days = 30
	start := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	tasks := []state.Task{{VerifyEverySeconds: days * 24 * 3600}}
	for location, want := range map[vaultpool.Location]int{
		"/mnt/usb/vault": repo.PartEnd, "sftp:me@host:vault": repo.PartEnd, "rest:https://host/vault": repo.PartEnd,
		"friend:id@host": repo.PartEnd, "s3:https://host/bucket": 0,
	} {
		s := vaultpool.State{Location: location, CreatedAt: start, ReadAt: start, CheckedAt: start}
		for range days {
			now := s.CheckedAt.Add(24 * time.Hour)
			req, isDue := dueCheck(s, tasks, now)
			if !isDue || req.Part.From != s.ReadUntil || req.Part.To-req.Part.From > repo.PartEnd/days+1 {
				t.Fatalf("%s, on %v: due %t, with the part %v", location, now, isDue, req.Part)
			}
			s.CheckedAt = now
			s.ReadUntil = req.Part.To
		}
		if s.ReadUntil != want {
			t.Errorf("%s is read until %d, want %d", location, s.ReadUntil, want)
		}
	}
}
