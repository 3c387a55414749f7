package main

import (
	"context"

	"btrmesh/mesh/core/control"
)

// registerOwner makes the fake an appliance without an owner.
func registerOwner(s *control.Server) {
	control.Handle(s, control.RouteOwner, func(context.Context, control.None) (control.Owner, error) {
		return control.Owner{Appliance: "nas-a", Foreign: []string{"nas-b"}}, nil
	})
}
