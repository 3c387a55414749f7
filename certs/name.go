package certs

import (
	"errors"
	"fmt"
)

// maxNameLen is the maximum length of a name in bytes, the same as for a DNS label.
const maxNameLen = 63

// CheckName validates an appliance's display name, which must match [a-z0-9][a-z0-9._-]{0,62}.
func CheckName(name string) error {
	if name == "" {
		return errors.New("check name: the name is empty")
	}
	if len(name) > maxNameLen {
		return fmt.Errorf("check name: %d bytes, the maximum is %d", len(name), maxNameLen)
	}
	for i, r := range name {
		if !isNameRune(r, i == 0) {
			return fmt.Errorf("check name %q: %q at position %d; "+
				`use lowercase letters, digits, ".", "_" or "-", and start with a letter or digit`, name, r, i+1)
		}
	}
	return nil
}

func isNameRune(r rune, first bool) bool {
	switch {
	case r >= 'a' && r <= 'z', r >= '0' && r <= '9':
		return true
	case r == '.', r == '_', r == '-':
		return !first
	}
	return false
}
