package input

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"btrmesh/internal/parse"
	"btrmesh/internal/quantity"
)

// randomAmount is spread evenly over the orders of magnitude from 1<<least to 1<<most.
func randomAmount(r *rand.Rand, least, most int) int64 {
	n := int64(1) << (least + r.IntN(most-least))
	return n + r.Int64N(n)
}

func TestParse_ReadsPrintedQuantities(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 2))
	near := func(text string, read func(string) (int64, error), want int64, tolerance float64) {
		t.Helper()
		if got, err := read(text); err != nil || math.Abs(float64(got-want)) > tolerance*float64(want) {
			t.Fatalf("%q = %d, %v; want about %d", text, got, err, want)
		}
	}
	duration := func(text string) (int64, error) {
		d, err := parse.Duration(text)
		return int64(d), err
	}
	for range 2000 {
		n, units := randomAmount(r, 0, 61), quantity.Units(r.IntN(3))
		near(units.Size(n), parse.Size, n, 0.05)
		near(units.Rate(float64(n)), parse.Rate, n, 0.05)
		d := time.Duration(randomAmount(r, 0, 30)) * time.Second
		near(quantity.Duration(d), duration, int64(d), 0.05)
		near(quantity.InWords(d), duration, int64(d), 0.5)
	}
}

func TestDoubt_WarnsOnlyAboutLikelyMistakes(t *testing.T) {
	for line, want := range map[string]string{
		"min-keep 6m": "6 minutes", "for 6m": "6 minutes", "min-keep 30s": "", "min-keep 30d": "", "every 6m": "",
	} {
		flag, text, _ := strings.Cut(line, " ")
		if got := Doubt(flag, text); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

func TestInvite_Wrapped(t *testing.T) {
	for _, text := range []string{
		"bm1-ab\r\ncd --at=nas:1", "sudo btrmesh pair join --at nas:1 \\\n 'bm1-abcd'", "> btrmesh pair join bm1-a\n> bcd --at nas:1 --receive-into POOL",
		"sudo btrmesh recover --from bm1-ab\ncd --at nas:1",
	} {
		if code, address := Invite(text); code != "bm1-abcd" || address != "nas:1" {
			t.Errorf("%q = %q, %q", text, code, address)
		}
	}
}
