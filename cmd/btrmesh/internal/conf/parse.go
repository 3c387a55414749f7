package conf

import (
	"fmt"
	"io"
	"os"
	"strings"

	"btrmesh/internal/parse"
	"btrmesh/internal/textfile"
)

const (
	maxFileSize = 64 << 10 // bytes; the decoder's time is quadratic in the number of unknown keys
	maxProblems = 10       // that an error lists
)

// InvalidError lists the problems in a configuration file.
type InvalidError struct {
	Problems []string // "FILE:LINE:COLUMN: text" or "FILE: text"; never empty
}

func (e *InvalidError) Error() string { return strings.Join(e.Problems, "; ") }

func invalid(format string, args ...any) error {
	return &InvalidError{Problems: []string{fmt.Sprintf(format, args...)}}
}

// Load reads the file at path. It returns an *InvalidError if the content is invalid or exceeds 64 KiB.
func Load(path string) (Config, error) {
	file, err := os.Open(path)
	if err != nil {
		return Config{}, err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	content, err := io.ReadAll(io.LimitReader(file, maxFileSize+1))
	if err != nil {
		return Config{}, err
	}
	if len(content) > maxFileSize {
		return Config{}, invalid("%s: the file is larger than 64 KiB", path)
	}
	return Parse(path, content)
}

// Parse parses a configuration. The path only appears in errors, which are of type *InvalidError.
func Parse(path string, content []byte) (Config, error) {
	var c Config
	d := c.document()
	if problems := parse.TOML(textfile.Decode(content), d); len(problems) > 0 {
		return Config{}, describe(path, problems)
	}
	if err := d.copyCollections(&c); err != nil {
		return Config{}, invalid("%s: %v", path, err)
	}
	switch {
	case c.Port != 0 && c.Listen != "":
		return Config{}, invalid("%s: port and listen exclude each other", path)
	case c.Web.Key != "" && c.Web.Certificate == "":
		return Config{}, invalid("%s: web.key needs web.certificate", path)
	case c.Alerts.Mail != "" && c.Alerts.Server == "":
		return Config{}, invalid("%s: alerts.mail needs alerts.server: smtp://USER@HOST:587", path)
	}
	return c, nil
}

func describe(path string, problems []parse.TOMLError) error {
	e := new(InvalidError)
	for _, p := range problems[:min(len(problems), maxProblems)] {
		at := path
		if p.Line > 0 {
			at = fmt.Sprintf("%s:%d:%d", path, p.Line, p.Column)
		}
		e.Problems = append(e.Problems, at+": "+p.Message)
	}
	return e
}
