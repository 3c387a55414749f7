package manifest

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"

	"btrmesh/internal/problem"
)

// maxKeys limits the keys of one table.
const maxKeys = 64

// table is one [[kind]] of a document.
type table struct {
	kind   string
	line   int
	fields []field
}

// field is a key with its value as text. Only a list can have more or fewer than one value.
type field struct {
	key    string
	line   int
	values []string
}

// At adds a line number to an error, keeping its code and hints.
func At(line int, err error) error {
	e := *problem.AsError(err)
	e.Msg = fmt.Sprintf("line %d: %s", line, e.Msg)
	return &e
}

// readTables reads the syntax tree, because the decoder does not report the lines of valid values.
func readTables(content []byte) (tables []table, err error) {
	var p unstable.Parser
	p.Reset(content)
	line, counted := 1, uint32(0)
	for p.NextExpression() {
		node := p.Expression()
		var parts []string
		for key := node.Key(); key.Next(); {
			offset := key.Node().Raw.Offset
			line, counted = line+bytes.Count(content[counted:offset], []byte("\n")), offset
			parts = append(parts, string(key.Node().Data))
		}
		name := strings.ReplaceAll(strings.ToLower(strings.Join(parts, ".")), "_", "-")
		switch {
		case node.Kind == unstable.ArrayTable:
			tables = append(tables, table{kind: name, line: line})
		case node.Kind == unstable.Table || len(tables) == 0:
			return nil, At(line, errUnknownTable())
		default:
			if err := tables[len(tables)-1].add(field{key: name, line: line}, node.Value()); err != nil {
				return nil, At(line, err)
			}
		}
	}
	if err := p.Error(); err != nil {
		if bad, ok := errors.AsType[*toml.DecodeError](toml.Unmarshal(content, &struct{}{})); ok {
			line, _ = bad.Position()
		}
		return nil, At(line, problem.Usage("invalid TOML: %v.", err))
	}
	return tables, nil
}

func errUnknownTable() error {
	return problem.Usage("expected [[policy]], [[exception]], [[task]], [[grant]] or [[appliance]].")
}

func (t *table) add(f field, value *unstable.Node) error {
	if len(t.fields) == maxKeys {
		return problem.Usage("a table has at most %d keys.", maxKeys)
	}
	if slices.ContainsFunc(t.fields, func(other field) bool { return other.key == f.key }) {
		return problem.Usage("%.40s is given twice.", f.key)
	}
	nodes := []*unstable.Node{value}
	if value.Kind == unstable.Array {
		nodes = nil
		for item := value.Children(); item.Next(); {
			nodes = append(nodes, item.Node())
		}
	}
	f.values = []string{}
	for _, n := range nodes {
		if n.Kind == unstable.Array || n.Kind == unstable.InlineTable {
			return problem.Usage("%.40s cannot be a table or a nested list.", f.key)
		}
		f.values = append(f.values, string(n.Data))
	}
	t.fields = append(t.fields, f)
	return nil
}
