package api

import (
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/mesh/core/control"
)

// addWarnings gives o more warnings, in both of its forms.
func addWarnings(o *control.Operation, warnings hint.List) {
	o.WarningList = append(o.WarningList, warnings...)
	o.Warning = strings.Join(o.WarningList.Strings(), "; ")
}
