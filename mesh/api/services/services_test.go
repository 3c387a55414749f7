package services

import (
	"reflect"
	"slices"
	"testing"
	"time"
)

// A dependency that New forgets would be nil, and would crash the daemon when it is first used.
func TestNew_SuppliesEveryDependency(t *testing.T) {
	var appliance Appliance
	for _, field := range reflect.ValueOf(&appliance).Elem().Fields() {
		switch field.Kind() {
		case reflect.Pointer:
			field.Set(reflect.New(field.Type().Elem()))
		case reflect.Func:
			field.Set(reflect.MakeFunc(field.Type(), func([]reflect.Value) []reflect.Value { return nil }))
		default:
		}
	}
	appliance.Wake = make(chan struct{})
	appliance.Now = time.Now

	for service, built := range reflect.ValueOf(New(appliance)).Elem().Fields() {
		if built.IsNil() {
			t.Errorf("service %s is nil", service.Name)
			continue
		}
		deps := reflect.Indirect(built)
		isSupplied := service.Name == "Gateways" // the endpoint needs it before the other services exist
		if isSupplied || deps.Kind() != reflect.Struct || !deps.FieldByName("Deps").IsValid() {
			continue
		}
		for dependency, value := range deps.FieldByName("Deps").Fields() {
			canBeNil := slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Func, reflect.Chan, reflect.Interface}, value.Kind())
			if canBeNil && value.IsNil() {
				t.Errorf("%s lacks its dependency %s", service.Name, dependency.Name)
			}
		}
	}
}
