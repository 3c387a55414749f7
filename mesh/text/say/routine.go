package say

import (
	"fmt"

	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
)

// Routine says what the owner's answer about the mass changes of a share means.
func Routine(r control.Routine) string {
	return fmt.Sprintf("In %s, changes of up to %s raise no alarm, unless files become unreadable.", r.Share, quantity.Count(r.Files, "file"))
}
