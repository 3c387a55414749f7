package jitter

import (
	"testing"
	"time"
)

func TestSource_RepeatsAndSpreads(t *testing.T) {
	var perSecond [10]int
	for task := range 1000 {
		delay := New("nas-a", task).UpTo(10 * time.Second)
		if again := New("nas-a", task).UpTo(10 * time.Second); again != delay {
			t.Fatalf("task %d waits %s, then %s", task, delay, again)
		}
		perSecond[delay/time.Second]++
	}
	for second, tasks := range perSecond {
		if tasks < 60 || tasks > 140 {
			t.Errorf("%d of 1000 tasks retry in second %d", tasks, second)
		}
	}
}
