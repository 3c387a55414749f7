package manual

import (
	"regexp"
	"strings"
)

// omission stands for text that the manual leaves out.
const omission = "..."

var escape = regexp.MustCompile(`\x1b\[[0-9;?]*[A-Za-z]`)

// Screen returns the text that remains on a terminal: without colours, and without lines that were overwritten.
func Screen(written string) string {
	lines := strings.Split(escape.ReplaceAllString(written, ""), "\n")
	for i, line := range lines {
		lines[i] = line[strings.LastIndex(line, "\r")+1:]
	}
	return strings.Join(lines, "\n")
}

// varying lists the values that differ between two runs of a command. Counts, names and paths must be equal.
var varying = []struct {
	pattern *regexp.Regexp
	as      string
}{
	{regexp.MustCompile(`\bb[mgv]1-[\w-]+`), "CODE"},
	{regexp.MustCompile(`\b[0-9A-Z]{4}(-[0-9A-Z]{4}){7}\b`), "KEY"},
	{regexp.MustCompile(`\d{4}-?\d\d-?\d\d[T _-]\d\d[:.-]?\d\d([:.-]?\d\d)?(\.\d+)?(Z|[+-]\d\d:\d\d| UTC)?`), "TIME"},
	{regexp.MustCompile(`\d{4}-\d\d-\d\d|\b\d\d:\d\d(:\d\d)?( UTC)?`), "TIME"},
	{regexp.MustCompile(`\b\d[\d.,]* ?([kKMGT]i?)?B\b`), "SIZE"},
	{regexp.MustCompile(`up to date, SIZE copied\.`), "up to date."}, // a run may have ended before sync began
	{regexp.MustCompile(`\b(\d[\d.]*(µs|ms|s|m|h|d))+\b( ago)?|\b(just )?now\b`), "DURATION"},
	{regexp.MustCompile(`\b\d[\d.]*%`), "PERCENT"},
	{regexp.MustCompile(`\b([0-9A-HJKMNP-TV-Z]{7}|[0-9A-Z]{20,}|[0-9a-f]{8}(-?[0-9a-f]{4})*)\b`), "ID"},
}

// normalize replaces the varying values, and puts one space around every word, so that column widths and line breaks do not matter.
func normalize(text string) string {
	for _, v := range varying {
		text = v.pattern.ReplaceAllString(text, v.as)
	}
	return " " + strings.Join(strings.Fields(text), " ") + " "
}

// Missing returns the first passage of shown that printed lacks, or "" if the manual is right.
//
// The word "..." separates passages, which must appear in their order. Text before the first and after the last is ignored.
func Missing(shown, printed string) string {
	rest := normalize(printed)
	for _, passage := range passages(shown) {
		_, after, found := strings.Cut(rest, normalize(passage))
		if !found {
			return passage
		}
		rest = " " + after
	}
	return ""
}

func passages(shown string) []string {
	var list, words []string
	for _, word := range append(strings.Fields(shown), omission) {
		switch {
		case word != omission:
			words = append(words, word)
		case len(words) > 0:
			list = append(list, strings.Join(words, " "))
			words = nil
		}
	}
	return list
}
