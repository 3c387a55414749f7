package sendstream

import (
	"strings"
	"testing"
)

// samplePosition returns a position in the middle of a file's data.
func samplePosition() Position {
	return Position{Meta: 12, DataEnd: 1 << 40, File: 0xfedc, Bytes: 1 << 33, Fingerprint: Fingerprint{0xab << 56, 1}}
}

func TestPosition_RoundTrip(t *testing.T) {
	for _, p := range []Position{
		{},
		{Meta: 1},
		samplePosition(),
		{Meta: 1<<64 - 1, DataEnd: maxOffset, File: 1<<64 - 1, Bytes: maxOffset},
	} {
		text := p.String()
		if len(text) != PositionTextLen || strings.ToLower(text) != text {
			t.Errorf("text %q of %d characters", text, len(text))
		}
		if back, err := ParsePosition(text); err != nil || back != p {
			t.Errorf("%q parsed as %v (%v)", text, back, err)
		}
	}
}

func TestParsePosition_Malformed(t *testing.T) {
	good := samplePosition().String()
	for what, text := range map[string]string{
		"empty":             "",
		"short":             good[1:],
		"long":              good + "0",
		"upper case":        strings.ToUpper(good),
		"no digit":          "g" + good[1:],
		"dash moved":        good[1:17] + "0" + good[17:],
		"dash for zero":     "-" + good[1:],
		"plus sign":         "+" + good[1:],
		"DataEnd too large": good[:17] + "8" + good[18:],
		"Bytes too large":   good[:51] + "8" + good[52:],
	} {
		if p, err := ParsePosition(text); err == nil {
			t.Errorf("%s: %q parsed as %v", what, text, p)
		}
	}
}

func FuzzPosition(f *testing.F) {
	f.Add(Position{}.String())
	f.Add(samplePosition().String())
	f.Fuzz(func(t *testing.T, text string) {
		if p, err := ParsePosition(text); err == nil && p.String() != text {
			t.Fatalf("%q parsed as %q", text, p)
		}
	})
}
