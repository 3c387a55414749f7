package manifest

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"btrmesh/internal/parse"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
)

// maxKeys limits the keys of one table.
const maxKeys = 64

// table is one [[kind]] of a document.
type table struct {
	kind   string
	line   int // of its header
	fields []field
}

// field is a key with its value as text. Only a list can have more or fewer than one value.
type field struct {
	key    string
	line   int
	values parse.Values
}

// At adds a line number to an error, keeping its code and hints.
func At(line int, err error) error {
	e := *problem.AsError(err)
	e.Msg = phrase.Sprintf("line %d: %s", line, e.Msg)
	return &e
}

// decoded has the tables of a document by their names. It is no struct, because the decoder takes quadratic time to list
// unknown keys, and package setting supplies most of the known ones.
type decoded map[string][]map[string]parse.Values

// header finds the lines of the tables. The decoder does not report where it has read a valid value.
var header = regexp.MustCompile(`^\s*\[\[\s*(\w+)\s*\]\]`)

// readTables returns the tables of a document in their order.
func readTables(text string) ([]table, error) {
	var unread decoded
	if problems := parse.TOML(text, &unread); len(problems) > 0 {
		err := problem.Usage("invalid TOML: %s.", problems[0].Message).Fact(expectedTables)
		if problems[0].Line == 0 {
			return nil, err
		}
		return nil, At(problems[0].Line, err)
	}
	var tables []table
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		match := header.FindStringSubmatch(line)
		if match == nil {
			continue
		}
		name := match[1]
		t := table{kind: strings.ToLower(name), line: i + 1}
		if len(unread[name]) == 0 {
			return nil, At(t.line, problem.Usage("a line of a string cannot begin with [[%.40s]].", name))
		}
		if err := t.add(unread[name][0], lines[t.line:]); err != nil {
			return nil, err
		}
		unread[name] = unread[name][1:]
		tables = append(tables, t)
	}
	for name, left := range unread {
		if len(left) > 0 {
			return nil, problem.Usage("%.40q is not written as a table in double brackets.", name).Fact(expectedTables)
		}
	}
	return tables, nil
}

const expectedTables = "the file consists of tables such as [[policy]], [[task]] and [[grant]], as btrmesh export prints them"

// add gives t its fields, in their order. below has the lines after its header. Keys are case-insensitive, and
// may have underscores for dashes.
func (t *table) add(values map[string]parse.Values, below []string) error {
	if len(values) > maxKeys {
		return At(t.line, problem.Usage("a table has at most %d keys.", maxKeys))
	}
	for written, value := range values {
		key := strings.ToLower(written)
		f := field{key: strings.ReplaceAll(key, "_", "-"), line: t.line + linesTo(written, below), values: append(parse.Values{}, value...)}
		if slices.ContainsFunc(t.fields, func(other field) bool { return other.key == f.key }) {
			return At(t.line, problem.Usage("%.40s is given twice.", f.key))
		}
		if err := parse.CheckDecoded(f.text()); err != nil {
			return At(f.line, problem.Usage("%.40s %v.", f.key, err))
		}
		t.fields = append(t.fields, f)
	}
	slices.SortFunc(t.fields, func(a, b field) int { return cmp.Or(cmp.Compare(a.line, b.line), cmp.Compare(a.key, b.key)) })
	return nil
}

// linesTo returns the number of the first line that assigns to key, counted from 1, or 0 if there is none.
func linesTo(key string, lines []string) int {
	return 1 + slices.IndexFunc(lines, func(line string) bool {
		before, _, _ := strings.Cut(line, "=")
		return strings.Trim(before, " \t\"'") == key
	})
}
