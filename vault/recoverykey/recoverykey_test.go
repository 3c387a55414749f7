package recoverykey

import (
	"fmt"
	"strings"
	"testing"
)

const example = "0123-4567-89AB-CDEF-GHJK-MNPQ-RSTV-WXYZ"

func TestParse_AcceptsTypedForms(t *testing.T) {
	for _, typed := range []string{
		example, example + "\r\n", strings.ToLower(example), strings.ReplaceAll(example, "-", " "), "Ol23" + example[4:], "oI23" + example[5:],
		strings.ReplaceAll(example, "-", "–"), strings.ReplaceAll(example, "-", " − "), strings.ReplaceAll(example, "V", "u"),
	} {
		key, err := Parse(typed)
		if err != nil || key.Text() != example {
			t.Errorf("Parse(%q) = %q, %v; want %q", typed, key.Text(), err, example)
		}
	}
}

func TestParse_RefusesWithoutQuoting(t *testing.T) {
	for _, typed := range []string{"", example[1:], example + "0", "?" + example[1:], "é" + example[1:], strings.Repeat(example, 1000)} {
		_, err := Parse(typed)
		if err == nil || strings.Contains(err.Error(), "89AB") {
			t.Errorf("Parse(%.50q) fails with %v, want an error without the key", typed, err)
		}
	}
}

func TestNew_IsRandomAndHidden(t *testing.T) {
	key := New()
	parsed, err := Parse(key.Text())
	if err != nil || parsed != key || key == New() {
		t.Errorf("a new key parses as %q, %v; want %q, and differs from the next", parsed.Text(), err, key.Text())
	}
	if printed := fmt.Sprintf("%v %s", key, key); strings.Contains(printed, key.Text()) {
		t.Errorf("a key prints as %q", printed)
	}
}

func TestTyped_KeepsPasswordsAsTheyAre(t *testing.T) {
	for _, password := range []string{example, "correct horse", " padded ", "0123456789abcdef0123456789abcdef", "password:x"} {
		want := Key{text: password}
		if !Typed(password+"\r\n").Matches(want) || Typed(password+"x").Matches(want) {
			t.Errorf("%q does not match exactly itself", password)
		}
		if got, err := Decode(want.Encode()); err != nil || got != want {
			t.Errorf("%q is stored as %q, %v", password, got.Text(), err)
		}
	}
}
