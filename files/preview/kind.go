package preview

import (
	"path"
	"slices"
	"strings"
)

// Kind is the preview that the name of a file promises. Only the content decides whether there is one.
type Kind int

// The kinds of files.
const (
	KindOther Kind = iota
	KindPicture
	KindText
)

var (
	pictureExtensions = strings.Fields(".jpg .jpeg .jpe .jfif .png .gif .webp")
	textExtensions    = strings.Fields(`.txt .text .md .rst .org .tex .bib .log .csv .tsv .srt .vtt .ics .vcf .eml .m3u .nfo .diff .patch
		.json .xml .yaml .yml .toml .ini .cfg .conf .env .service .html .htm .svg .css .sql
		.sh .bat .ps1 .py .rb .pl .php .js .ts .go .rs .c .h .cpp .java .cs`)
)

// KindOf classifies a file by its extension. A file without one, such as README or .profile, is taken for text.
func KindOf(name string) Kind {
	extension := strings.ToLower(path.Ext(strings.TrimPrefix(path.Base(name), ".")))
	switch {
	case slices.Contains(pictureExtensions, extension):
		return KindPicture
	case extension == "" || slices.Contains(textExtensions, extension):
		return KindText
	}
	return KindOther
}
