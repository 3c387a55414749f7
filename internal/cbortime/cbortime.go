// Package cbortime checks the times in a value that was decoded from CBOR.
package cbortime

import (
	"fmt"
	"reflect"
	"time"
)

// lastYear is the last that RFC 3339 can express.
const lastYear = 9999

// Check fails if decoded has a time that cannot be written again. The decoder takes any number for Unix seconds, so a
// damaged record or message would otherwise be read without an error, and fail wherever it is stored or shown.
func Check[T any](decoded T) error { return checkTimes(reflect.ValueOf(decoded)) }

func checkTimes(v reflect.Value) (err error) {
	switch kind := v.Kind(); {
	case kind == reflect.Pointer:
		return checkTimes(v.Elem())
	case kind == reflect.Struct && v.Type() == reflect.TypeFor[time.Time]():
		return checkTime(v)
	case kind == reflect.Struct:
		for i := 0; err == nil && i < v.NumField(); i++ {
			err = checkTimes(v.Field(i))
		}
	case kind == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8:
		for i := 0; err == nil && i < v.Len(); i++ {
			err = checkTimes(v.Index(i))
		}
	case kind == reflect.Map:
		for entries := v.MapRange(); err == nil && entries.Next(); {
			err = checkTimes(entries.Value())
		}
	}
	return err
}

func checkTime(v reflect.Value) error {
	if !v.CanInterface() { // an unexported field is not stored
		return nil
	}
	at, _ := reflect.TypeAssert[time.Time](v)
	if year := at.UTC().Year(); year < 0 || year > lastYear {
		return fmt.Errorf("a time is outside the years 0 to %d", lastYear)
	}
	return nil
}
