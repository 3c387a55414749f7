package main

import (
	"cmp"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"btrmesh/internal/problem"
	"btrmesh/mesh/core/warncode"
)

// declarations returns those of a package of this module, which reflection cannot enumerate.
func declarations(t *testing.T, name string) *types.Scope {
	t.Helper()
	pkg, err := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		file, err := exec.Command("go", "list", "-export", "-f", "{{.Export}}", path).Output()
		if err != nil {
			return nil, err
		}
		return os.Open(strings.TrimSpace(string(file)))
	}).Import("btrmesh/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return pkg.Scope()
}

// problemConstants returns the sorted values of the constants in package problem whose names have a prefix.
func problemConstants(t *testing.T, prefix string) (values []string) {
	t.Helper()
	scope := declarations(t, "internal/problem")
	for _, name := range scope.Names() {
		if c, isConstant := scope.Lookup(name).(*types.Const); isConstant && strings.HasPrefix(name, prefix) {
			values = append(values, strings.Trim(c.Val().ExactString(), `"`))
		}
	}
	slices.Sort(values)
	return values
}

func exitRows(t *testing.T) string {
	t.Helper()
	var rows strings.Builder
	for _, e := range exitCodes {
		rows.WriteString(tableRow(fmt.Sprint(e.code), e.meaning))
	}
	if all := problemConstants(t, "Exit"); len(all) != len(exitCodes) {
		t.Errorf("exitCodes has %d entries for the codes %v", len(exitCodes), all)
	}
	return rows.String()
}

func errorRows(t *testing.T) string {
	t.Helper()
	all := problem.Declarations()
	slices.SortFunc(all, func(a, b problem.Declaration) int { return strings.Compare(a.Code, b.Code) })
	return strings.Join(each(all, func(d problem.Declaration) string {
		return tableRow(codeSpan(d.Code), fmt.Sprint(d.Exit), fmt.Sprint(problem.Errorf(d.Code, "text").Status()), d.Meaning)
	}), "")
}

func warningRows() string {
	return strings.Join(each(warncode.Declarations(), func(d warncode.Declaration) string {
		return tableRow(codeSpan(d.Code), strings.Join(d.Levels, ", "), d.Meaning)
	}), "")
}

func routeRows(t *testing.T) string {
	t.Helper()
	scope := declarations(t, "mesh/core/control")
	requests := map[string]types.Type{} // by the name of the route
	for _, name := range scope.Names() {
		_, isVariable := scope.Lookup(name).(*types.Var)
		route, isNamed := scope.Lookup(name).Type().(*types.Named)
		if isVariable && isNamed && route.Obj().Name() == "Route" {
			requests[name] = route.TypeArgs().At(0)
		}
	}
	roles := map[string]string{"Read": "read", "Change": "admin"}
	route := regexp.MustCompile(`(\w+) += .*\{"(\w+)", "(\S+)", (\w+), "(\S+)"\}`)
	var rows strings.Builder
	for _, m := range route.FindAllStringSubmatch(readText(t, "../../mesh/core/control/routes.go"), -1) {
		name, method, path, access, kind := m[1], m[2], m[3], m[4], m[5]
		parameters := parametersOf(requests[name], method, path)
		slices.Sort(parameters)
		shown := strings.Join(each(slices.Compact(parameters), codeSpan), ", ")
		rows.WriteString(tableRow(codeSpan(method+" "+path), roles[access], codeSpan(kind), shown))
		delete(requests, name)
	}
	for name := range requests {
		t.Errorf("cannot find the value of %s in routes.go", name)
	}
	return rows.String()
}

// parametersOf returns the names under which a route takes the fields of its request, without those in its path.
func parametersOf(request types.Type, method, path string) (names []string) {
	fields, isStruct := request.Underlying().(*types.Struct)
	if !isStruct {
		return nil
	}
	for i := range fields.NumFields() {
		field, tag := fields.Field(i), reflect.StructTag(fields.Tag(i))
		inBody, _, _ := strings.Cut(tag.Get("json"), ",")
		inQuery := tag.Get("query")
		switch {
		case field.Embedded() && inBody == "":
			names = append(names, parametersOf(field.Type(), method, path)...)
		case method == "GET" && inQuery != "" && !strings.Contains(path, "{"+inQuery+"}"):
			names = append(names, inQuery)
		case method != "GET" && inBody != "-" && field.Exported():
			names = append(names, cmp.Or(inBody, field.Name()))
		}
	}
	return names
}
