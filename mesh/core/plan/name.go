package plan

import (
	"strconv"
	"strings"
	"unicode"

	"btrmesh/internal/spelling"
)

// maxTaskName is in bytes.
const maxTaskName = 63

// TaskName derives a task name from an arbitrary share name and the target's name: "Müller/a b" and
// "nas-b" yield "Muller-a-b-nas-b". It appends a number if the name is taken.
func TaskName(share, target string, taken func(name string) bool) string {
	plain := strings.Map(func(r rune) rune {
		switch {
		case unicode.Is(unicode.Mn, r): // an accent, which NFD separates from its letter
			return -1
		case r < unicode.MaxASCII && (unicode.IsLetter(r) || unicode.IsDigit(r)), strings.ContainsRune("_.-", r):
			return r
		}
		return ' '
	}, spelling.Decompose(share))
	plain = strings.TrimLeft(strings.Join(strings.Fields(plain), "-"), "-.")
	if plain == "" {
		plain = "share"
	}
	target = target[:min(len(target), maxTaskName/2)]
	for n := 1; ; n++ {
		end := "-" + target
		if n > 1 {
			end += "-" + strconv.Itoa(n)
		}
		if name := plain[:min(len(plain), maxTaskName-len(end))] + end; !taken(name) {
			return name
		}
	}
}
