package main

import (
	"cmp"
	"go/constant"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/problem"
)

// surface is a set of lines, each describing one thing that a script can depend on.
type surface map[string]bool

// optional ends the line of a response field that may be absent.
const optional = " optional"

func (s surface) add(words ...string) { s[strings.Join(words, " ")] = true }

// provides reports whether s keeps the promise of a line. An optional field may become mandatory.
func (s surface) provides(line string) bool { return s[line] || s[strings.TrimSuffix(line, optional)] }

// addCommands adds the commands below parent, their aliases and their flags.
func (s surface) addCommands(parent string, commands []*cli.Command) {
	common := each(globalFlags(), func(f cli.Flag) string { return f.Names()[0] })
	for _, c := range commands {
		for _, name := range c.Names() {
			s.add("command", parent+name)
		}
		for _, f := range c.Flags {
			if slices.Contains(common, f.Names()[0]) {
				s.addFlag("*", f)
			} else {
				s.addFlag(parent+c.Name, f)
			}
		}
		s.addCommands(parent+c.Name+" ", c.Subcommands)
	}
}

func (s surface) addFlag(command string, f cli.Flag) {
	kind := "value"
	switch f.(type) {
	case *cli.BoolFlag:
		kind = "switch"
	case *cli.StringSliceFlag:
		kind = "list"
	}
	for _, name := range f.Names() {
		s.add("flag", command, "--"[:min(len(name), 2)]+name, kind)
	}
	if documented, ok := f.(cli.DocGenerationFlag); ok {
		for _, variable := range documented.GetEnvVars() {
			s.add("env", variable)
		}
	}
}

// controlScope returns the declarations of package control, which reflection cannot enumerate.
func controlScope(t *testing.T) *types.Scope {
	t.Helper()
	pkg, err := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		file, err := exec.Command("go", "list", "-export", "-f", "{{.Export}}", path).Output()
		if err != nil {
			return nil, err
		}
		return os.Open(strings.TrimSpace(string(file)))
	}).Import("btrmesh/mesh/core/control")
	if err != nil {
		t.Fatal(err)
	}
	return pkg.Scope()
}

// addAPI adds the exit codes, error codes, routes and JSON fields of package control.
func (s surface) addAPI(t *testing.T) {
	t.Helper()
	scope := controlScope(t)
	source, err := os.ReadFile("../../mesh/core/control/routes.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range scope.Names() {
		switch object := scope.Lookup(name).(type) {
		case *types.Const:
			s.addConstant(object)
		case *types.Var:
			if route, ok := object.Type().(*types.Named); ok && route.Obj().Name() == "Route" {
				s.addRoute(t, name, route, string(source))
			}
		}
	}
	s.addJSON("response envelope ", scope.Lookup("Head").Type(), "")
	s.addJSON("response error ", scope.Lookup("Error").Type(), "")
}

func (s surface) addConstant(c *types.Const) {
	switch {
	case strings.HasPrefix(c.Name(), "Exit"):
		s.add("exit", c.Val().String(), strings.TrimPrefix(c.Name(), "Exit"))
	case strings.HasPrefix(c.Name(), "Code"):
		code := constant.StringVal(c.Val())
		s.add("error", code, "exit", strconv.Itoa(problem.Errorf(code, "text").Exit))
	}
}

func (s surface) addRoute(t *testing.T, name string, route *types.Named, source string) {
	t.Helper()
	match := regexp.MustCompile(name + ` += .*\{"(\w+)", "(\S+)", \w+, "(\S+)"\}`).FindStringSubmatch(source)
	if match == nil {
		t.Fatalf("cannot find the value of %s in routes.go", name)
	}
	method, path, kind := match[1], match[2], match[3]
	request, response := route.TypeArgs().At(0), route.TypeArgs().At(1)
	s.add("route", method, path, kind)
	for _, f := range fieldsOf(request) {
		if query := f.tag.Get("query"); query != "" && !strings.Contains(path, "{"+query+"}") && method == "GET" {
			s.add("query", kind, query, jsonType(f.Type()))
		}
	}
	if method != "GET" {
		s.addJSON("request "+kind+" ", request, "")
	}
	s.addJSON("response "+kind+" ", response, "")
}

// sharedTypes names the response types that are listed once instead of in every response that contains them.
var sharedTypes = map[string]string{
	"Run": "<run>", "runJSON": "<run>",
	"Task": "<task>", "Plan": "<plan>", "Error": "<error>", "Condition": "<condition>",
}

// maxJSONDepth stops the expansion of a recursive type that is missing from sharedTypes.
const maxJSONDepth = 8

// addJSON adds the value at path and everything inside it.
func (s surface) addJSON(path string, t types.Type, presence string) {
	shared := sharedTypes[strings.TrimPrefix(indirect(t).String(), "btrmesh/mesh/core/control.")]
	kind := cmp.Or(shared, jsonType(t))
	line := strings.TrimSpace(path) + " " + kind + presence
	if s[line] || strings.Count(path, ".") > maxJSONDepth {
		return
	}
	s.add(line)
	switch kind {
	case shared:
		s.addContents("response "+shared+" ", t)
	case "array", "object":
		s.addContents(path, t)
	}
}

// addContents adds the elements or fields of the value at path.
func (s surface) addContents(path string, t types.Type) {
	t = jsonForm(t)
	if container, ok := indirect(t).Underlying().(interface{ Elem() types.Type }); ok {
		s.addJSON(path+"[]", container.Elem(), "")
	}
	seen := map[string]bool{"-": true}
	for _, f := range fieldsOf(t) {
		name, options, _ := strings.Cut(f.tag.Get("json"), ",")
		name = cmp.Or(name, f.Name())
		if seen[name] {
			continue
		}
		seen[name] = true
		presence := ""
		if strings.Contains(options, "omit") && strings.HasPrefix(path, "response") {
			presence = optional
		}
		s.addJSON(path+"."+name, f.Type(), presence)
	}
}

// jsonForm returns the type through which t is encoded: the result of its jsonForm method, or else t.
func jsonForm(t types.Type) types.Type {
	if named, ok := indirect(t).(*types.Named); ok {
		for method := range named.Methods() {
			if method.Name() == "jsonForm" {
				return method.Signature().Results().At(0).Type()
			}
		}
	}
	return t
}

type taggedField struct {
	*types.Var
	tag reflect.StructTag
}

// fieldsOf returns the exported fields of a struct, followed by the promoted fields that they may hide.
func fieldsOf(t types.Type) []taggedField {
	st, ok := indirect(t).Underlying().(*types.Struct)
	if !ok {
		return nil
	}
	var own, promoted []taggedField
	for i := range st.NumFields() {
		f := taggedField{st.Field(i), reflect.StructTag(st.Tag(i))}
		switch {
		case f.Embedded() && f.tag.Get("json") == "":
			promoted = append(promoted, fieldsOf(f.Type())...)
		case f.Exported():
			own = append(own, f)
		}
	}
	return append(own, promoted...)
}

func indirect(t types.Type) types.Type {
	if pointer, ok := t.Underlying().(*types.Pointer); ok {
		return pointer.Elem()
	}
	return t
}

// jsonType names the JSON representation of a Go type.
func jsonType(t types.Type) string {
	t = indirect(t)
	switch {
	case t.String() == "time.Time":
		return "time"
	case t.String() == "encoding/json.RawMessage":
		return "any"
	case t.String() == "[]byte", types.NewMethodSet(t).Lookup(nil, "MarshalText") != nil:
		return "string"
	}
	switch u := t.Underlying().(type) {
	case *types.Slice, *types.Array:
		return "array"
	case *types.Basic:
		if u.Info()&types.IsInteger != 0 {
			return "integer"
		}
		return u.Name()
	}
	return "object"
}
