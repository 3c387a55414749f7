package conf

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"

	"btrmesh/internal/parse"
)

const (
	maxFileSize = 1 << 20 // bytes
	maxKeys     = 4096    // the decoder's search for duplicates is quadratic in the number of keys
	maxProblems = 10      // parsing stops after this many
)

// InvalidError lists the problems in a configuration file.
type InvalidError struct {
	Problems []string // "FILE:LINE:COLUMN: text" or "FILE: text"; never empty
}

func (e *InvalidError) Error() string { return strings.Join(e.Problems, "; ") }

func invalid(format string, args ...any) error {
	return &InvalidError{Problems: []string{fmt.Sprintf(format, args...)}}
}

// Load reads the file at path. It returns an *InvalidError if the content is invalid or exceeds 1 MiB.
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
		return Config{}, invalid("%s: the file is larger than 1 MiB", path)
	}
	return Parse(path, content)
}

// Parse parses a configuration. The path only appears in errors, which are of type *InvalidError.
func Parse(path string, content []byte) (Config, error) {
	content, err := parse.CleanTOML(content)
	if err != nil {
		return Config{}, invalid("%s: %v", path, err)
	}
	p := parser{path: path}
	p.document(content)
	if len(p.problems) > 0 {
		return Config{}, &InvalidError{Problems: p.problems}
	}
	if err := checkSyntax(path, content); err != nil {
		return Config{}, err
	}
	c := p.config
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

// quotedCharacter matches the input character in a TOML syntax error. It may belong to a password.
var quotedCharacter = regexp.MustCompile(`( but got|:)? U\+[0-9A-F]+( '.')?`)

// checkSyntax reports malformed TOML, including duplicate keys.
func checkSyntax(path string, content []byte) error {
	err := toml.Unmarshal(content, &struct{}{})
	if err == nil {
		return nil
	}
	message := quotedCharacter.ReplaceAllString(strings.TrimPrefix(err.Error(), "toml: "), "")
	if at, ok := errors.AsType[*toml.DecodeError](err); ok {
		line, column := at.Position()
		return invalid("%s:%d:%d: %s", path, line, column, message)
	}
	return invalid("%s: %s", path, message)
}

// parser fills a Config from the TOML syntax tree. The library's strict decoder is unsuitable because it
// cannot stop early and takes quadratic time to report unknown keys.
type parser struct {
	path     string
	syntax   unstable.Parser
	config   Config
	keys     int
	problems []string
}

// key is the full path of a TOML key and its position in the file.
type key struct {
	parts []string
	at    unstable.Range
}

func (k key) String() string { return strings.Join(k.parts, ".") }

func (p *parser) stopped() bool { return len(p.problems) >= maxProblems || p.keys > maxKeys }

func (p *parser) report(k key, format string, args ...any) {
	at := p.syntax.Shape(k.at).Start
	p.problems = append(p.problems, fmt.Sprintf("%s:%d:%d: %s", p.path, at.Line, at.Column, fmt.Sprintf(format, args...)))
}

// document reads up to the first syntax error, which it leaves to checkSyntax.
func (p *parser) document(content []byte) {
	p.syntax.Reset(content)
	var table key
	for !p.stopped() && p.syntax.NextExpression() {
		node := p.syntax.Expression()
		if node.Kind == unstable.KeyValue {
			p.keyValue(table, node)
			continue
		}
		table = p.keyOf(key{}, node)
		switch {
		case !table.isTable():
			p.report(table, "unknown key %.80q", table)
		case node.Kind == unstable.ArrayTable:
			p.report(table, "%s is a table, not an array of tables", table)
		}
	}
}

// keyOf returns the key of a node inside table and counts it against maxKeys.
func (p *parser) keyOf(table key, node *unstable.Node) key {
	k := key{parts: slices.Clone(table.parts)}
	for parts := node.Key(); parts.Next(); {
		if len(k.parts) == len(table.parts) {
			k.at = parts.Node().Raw
		}
		k.parts = append(k.parts, string(parts.Node().Data))
	}
	p.keys++
	if p.keys > maxKeys {
		p.report(k, "the file has more than %d keys", maxKeys)
	}
	return k
}

func (k key) isTable() bool {
	prefix := strings.ToLower(k.String()) + "."
	return slices.ContainsFunc(Keys(), func(known string) bool { return strings.HasPrefix(known, prefix) })
}

func (p *parser) keyValue(table key, node *unstable.Node) {
	k, value := p.keyOf(table, node), node.Value()
	switch {
	case !k.isTable():
		p.assign(k, value)
	case value.Kind != unstable.InlineTable:
		p.report(k, "%s must be a table", k)
	default:
		for children := value.Children(); !p.stopped() && children.Next(); {
			p.keyValue(k, children.Node())
		}
	}
}

func (p *parser) assign(k key, value *unstable.Node) {
	setting := p.setting(k)
	if setting == nil {
		p.report(k, "unknown key %.80q", k)
		return
	}
	s, err := textFor(setting, value)
	if err == nil {
		err = setting.Set(s)
	}
	if err != nil {
		p.report(k, "%s %v", k, err)
	}
}

// setting returns the destination of the value of k, or nil if k is unknown.
func (p *parser) setting(k key) flag.Value {
	if len(k.parts) == 2 && strings.EqualFold(k.parts[0], poolsTable) {
		return poolPath{&p.config, k.parts[1]}
	}
	for _, f := range p.config.fields() {
		if strings.EqualFold(f.key, k.String()) {
			return f.value
		}
	}
	return nil
}

// textFor converts a TOML value to the text that setting parses.
func textFor(setting flag.Value, value *unstable.Node) (string, error) {
	switch setting.(type) {
	case list, hostList:
		if value.Kind == unstable.Array {
			return joinStrings(value)
		}
	case offSwitch, webAddress:
		if value.Kind == unstable.Bool {
			return string(value.Data), nil
		}
	}
	return scalar(value)
}

func joinStrings(array *unstable.Node) (string, error) {
	var items []string
	for children := array.Children(); children.Next(); {
		if children.Node().Kind != unstable.String {
			return "", errors.New("must be a string or a list of strings")
		}
		items = append(items, string(children.Node().Data))
	}
	return strings.Join(items, ", "), nil
}

// scalar returns a string as it is and an integer in decimal.
func scalar(value *unstable.Node) (string, error) {
	if value.Kind == unstable.String {
		return string(value.Data), nil
	}
	n, err := strconv.ParseInt(string(value.Data), 0, 64)
	if value.Kind != unstable.Integer || err != nil {
		return "", errors.New("must be a string or an integer")
	}
	return strconv.FormatInt(n, 10), nil
}
