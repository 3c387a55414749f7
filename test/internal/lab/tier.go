package lab

import (
	"os"
)

// InLongForm returns long under test/run -long, and short otherwise.
func InLongForm(short, long int) int {
	if os.Getenv("BTRMESH_TEST_LONG") != "" {
		return long
	}
	return short
}
