package manifest

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"btrmesh/internal/parse"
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
	e.Msg = fmt.Sprintf("line %d: %s", line, e.Msg)
	return &e
}

// decoded is a document as the decoder fills it. The keys of a table are open, because package setting supplies most of them.
type decoded struct {
	Policy, Exception, Task, Grant, Appliance []map[string]parse.Values
}

// header finds the lines of the tables. The decoder does not report where it has read a valid value.
var header = regexp.MustCompile(`^\s*\[\[\s*(policy|exception|task|grant|appliance)\s*\]\]`)

// readTables returns the tables of a document in their order.
func readTables(text string) ([]table, error) {
	var d decoded
	if problems := parse.TOML(text, &d); len(problems) > 0 {
		err := problem.Usage("invalid TOML: %s.", problems[0].Message).Fact(expectedTables)
		if problems[0].Line == 0 {
			return nil, err
		}
		return nil, At(problems[0].Line, err)
	}
	unread := map[string][]map[string]parse.Values{
		"policy": d.Policy, "exception": d.Exception, "task": d.Task, "grant": d.Grant, "appliance": d.Appliance,
	}
	var tables []table
	lines := strings.Split(strings.ToLower(text), "\n")
	for i, line := range lines {
		match := header.FindStringSubmatch(line)
		if match == nil {
			continue
		}
		t := table{kind: match[1], line: i + 1}
		if len(unread[t.kind]) == 0 {
			return nil, At(t.line, problem.Usage("spell every [[%s]] alike, and do not put one in a string.", t.kind))
		}
		if err := t.add(unread[t.kind][0], lines[t.line:]); err != nil {
			return nil, err
		}
		unread[t.kind] = unread[t.kind][1:]
		tables = append(tables, t)
	}
	for kind, left := range unread {
		if len(left) > 0 {
			return nil, problem.Usage("each %s must begin with the line [[%[1]s]].", kind)
		}
	}
	return tables, nil
}

const expectedTables = "the file consists of [[policy]], [[exception]], [[task]], [[grant]] and [[appliance]] tables"

// add gives t its fields, in their order. below has the lines after its header, in lower case. Keys are case-insensitive, and
// may have underscores for dashes.
func (t *table) add(values map[string]parse.Values, below []string) error {
	if len(values) > maxKeys {
		return At(t.line, problem.Usage("a table has at most %d keys.", maxKeys))
	}
	for written, value := range values {
		key := strings.ToLower(written)
		f := field{key: strings.ReplaceAll(key, "_", "-"), line: t.line + linesTo(key, below), values: append(parse.Values{}, value...)}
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
