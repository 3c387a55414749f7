package say

import (
	"fmt"

	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/control"
)

// Converted returns the result of a conversion, followed by the sentences about its details.
func Converted(c control.Conversion) (result string, details []string) {
	switch {
	case c.Unchanged:
		return c.Share + " is already a share; nothing changed.", nil
	case c.Resumed:
		result = "Finished the conversion of " + c.Share + "."
	case c.Outer != "":
		result = fmt.Sprintf("%s is now a part of the share %s, with %s.", c.Path, c.Outer, quantity.Count(c.Files, "file"))
	default:
		result = fmt.Sprintf("%s is now the share %s, with %s.", c.Path, c.Share, quantity.Count(c.Files, "file"))
	}
	if c.LateChanges > 0 {
		details = append(details, fmt.Sprintf("Carried over %s that arrived meanwhile.", quantity.Count(c.LateChanges, "change")))
	}
	for _, name := range c.Conflicts {
		details = append(details, fmt.Sprintf("Kept %q beside another version that was saved at the same time.", name))
	}
	if c.HasTask {
		return result, append(details, "The next run copies it.")
	}
	return result, append(details, "Nothing copies it yet.")
}
