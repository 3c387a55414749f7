package web

import (
	"html/template"
	"path"
	"strings"
	"unicode/utf8"
)

// maxUnbrokenName is the number of characters at the end of a file name that can stay on one line.
const maxUnbrokenName = 16

// fileName marks where a path may wrap: between its elements, and between the words of a long name.
func fileName(label string) template.HTML {
	dir, name := path.Split(label)
	split := unbrokenFrom(name)
	breaks := strings.NewReplacer("/", "/<wbr>", "_", "_<wbr>")
	head := breaks.Replace(template.HTMLEscapeString(dir + name[:split]))
	tail := template.HTMLEscapeString(name[split:])
	return template.HTML(head + `<span class="unbroken">` + tail + `</span>`) //nolint:gosec // escaped
}

// unbrokenFrom returns the offset of the part of a name that stays on one line: all of a short name, or else its last word
// with the extension.
func unbrokenFrom(name string) int {
	if utf8.RuneCountInString(name) <= maxUnbrokenName {
		return 0
	}
	stem := strings.TrimSuffix(name, path.Ext(name))
	offset := strings.LastIndexAny(stem, " _-.") + 1
	for utf8.RuneCountInString(name[offset:]) > maxUnbrokenName {
		_, size := utf8.DecodeRuneInString(name[offset:])
		offset += size
	}
	return offset
}
