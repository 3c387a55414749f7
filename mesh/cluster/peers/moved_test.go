package peers

import (
	"slices"
	"testing"
	"time"

	"btrmesh/certs"
)

func TestSearchSchedule_BacksOffUntilSomethingChanges(t *testing.T) {
	var schedule searchSchedule
	silent, own := []certs.ID{{1}}, []string{"192.168.1.10:7945"}
	var got []int
	for second := range 1030 {
		switch second {
		case 1000:
			own = []string{"192.168.178.10:7945"}
		case 1022:
			silent = []certs.ID{{1}, {2}}
		}
		if schedule.isDue(time.Unix(int64(second), 0), silent, own) {
			got = append(got, second)
		}
	}
	if want := []int{5, 10, 20, 40, 80, 160, 320, 620, 920, 1005, 1010, 1020, 1027}; !slices.Equal(got, want) {
		t.Errorf("searched at %v, want %v", got, want)
	}
}
