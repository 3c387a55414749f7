package state

import (
	"fmt"
	"reflect"
	"time"
)

// fieldLines returns one "path = value" line for each leaf field of v. The fixture writers in
// testdata/releases compile this file into older releases, so it must not use the package.
func fieldLines(path string, v reflect.Value) []string {
	var lines []string
	isList := v.Kind() == reflect.Slice || v.Kind() == reflect.Array
	switch {
	case v.Kind() == reflect.Struct && v.Type() != reflect.TypeFor[time.Time]():
		for field, value := range v.Fields() {
			fieldPath := path + "." + field.Name
			if field.Anonymous {
				fieldPath = path
			}
			lines = append(lines, fieldLines(fieldPath, value)...)
		}
	case isList && v.Type().Elem().Kind() == reflect.Uint8:
		raw := make([]byte, v.Len()) // the types' own formatters abbreviate or redact
		reflect.Copy(reflect.ValueOf(raw), v)
		lines = append(lines, fmt.Sprintf("%s = %x", path, raw))
	case isList:
		for i := range v.Len() {
			lines = append(lines, fieldLines(fmt.Sprintf("%s[%d]", path, i), v.Index(i))...)
		}
	default:
		lines = append(lines, fmt.Sprintf("%s = %v", path, v))
	}
	return lines
}
