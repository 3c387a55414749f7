package lab

import (
	"os"
	"time"
)

// InLongForm returns long under test/run -long, and short otherwise.
func InLongForm(short, long int) int {
	if os.Getenv("BTRMESH_TEST_LONG") != "" {
		return long
	}
	return short
}

// Lasting returns long under test/run -long, and short otherwise.
func Lasting(short, long time.Duration) time.Duration {
	if os.Getenv("BTRMESH_TEST_LONG") != "" {
		return long
	}
	return short
}
