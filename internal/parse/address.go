package parse

import "strings"

// Address removes the spaces around a pasted address. It leaves a path as it is, because a file name may end with a space.
func Address(text string) string {
	if strings.HasPrefix(text, "/") || strings.HasPrefix(text, ".") {
		return text
	}
	return strings.TrimSpace(text)
}
