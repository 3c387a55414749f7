package textfile

import "testing"

func TestDecode(t *testing.T) {
	for content, want := range map[string]string{
		"":                           "",
		"y":                          "y",
		"Grüße":                      "Grüße",
		"\xef\xbb\xbfGrüße":          "Grüße",
		"\xef\xbb\xbfGr\xfc":         "Gr\ufffd",
		"\xff\xfeG\x00r\x00\xfc\x00": "Grü",
		"\xfe\xff\x00G\x00r\x00\xfc": "Grü",
		"\xff\xfeG\x00r":             "G\ufffd",
		"Grüße\xff":                  "Grüße\ufffd",
		"\xcf\xf0\xe8":               "\ufffd\ufffd\ufffd", // Windows-1251
	} {
		if got := Decode([]byte(content)); got != want {
			t.Errorf("Decode(%q) = %q, want %q", content, got, want)
		}
	}
}
