package preview

import (
	"errors"
	"strings"
	"testing"
)

func TestReadText_DecodesUsualEncodings(t *testing.T) {
	for file, want := range map[string]string{
		"":                            "",
		"Grüße\r\n\tand\rmore":        "Grüße\n\tand\nmore",
		"\xef\xbb\xbfmarked":          "marked",
		"\xff\xfeG\x00r\x00\xfc\x00":  "Grü",
		"Gr\xfc\xdfe \x80":            "Gr\ufffd\ufffde \ufffd",
		"Grüße \xff":                  "Grüße \ufffd",
		"\x1b[31mred":                 "\ufffd[31mred",
		"<script>stays text</script>": "<script>stays text</script>",
	} {
		if got, err := ReadText(t.Context(), sourceOf([]byte(file))); err != nil || got != (Text{Content: want}) {
			t.Errorf("%q: got %+v, %v; want %q", file, got, err, want)
		}
	}
	if _, err := ReadText(t.Context(), sourceOf([]byte("\x7fELF\x00"))); !errors.Is(err, ErrFormat) {
		t.Errorf("a binary file: %v", err)
	}
}

func TestReadText_StopsAtItsLimit(t *testing.T) {
	file := stored{data: []byte(strings.Repeat("€", MaxTextBytes))} // the limit splits a character
	got, err := ReadText(t.Context(), file.source)
	if err != nil || !got.Truncated || !strings.HasPrefix(got.Content, strings.Repeat("€", MaxTextBytes/3)) || file.sent > MaxTextBytes+4096 {
		t.Errorf("got %.20q, truncated: %t, from %d bytes: %v", got.Content, got.Truncated, file.sent, err)
	}
}

func TestKindOf(t *testing.T) {
	for name, want := range map[string]Kind{
		"trip/IMG_4001.JPG": KindPicture, "a.webp": KindPicture, "a.svg": KindText, "v1.2/README": KindText, ".profile": KindText,
		"a.jpg.gpg": KindOther, "a.heic": KindOther,
	} {
		if got := KindOf(name); got != want {
			t.Errorf("%s: got %d, want %d", name, got, want)
		}
	}
}
