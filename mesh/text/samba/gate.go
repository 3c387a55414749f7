package samba

import (
	"fmt"
	"path"
	"strings"

	"btrmesh/internal/shell"
)

// gateFunction defines a shell function. It creates the directory $2, which lets those users pass who may enter $1. An ACL
// stands in for the owner of $1, because only root may change a directory above a mount point.
const gateFunction = `gate() {
	(umask 077 && mkdir -p "$2")
	chgrp -h "$(stat -Lc %g "$1")" "$2"
	getfacl -acenp "$1" | awk -F: -v owner="$(stat -Lc %u "$1")" '
		BEGIN { print "user::rwx" }
		!NF || $1 == "mask" || ($1 == "user" && $2 == owner) { next }
		{ print $1 ":" ($1 == "user" && $2 == "" ? owner : $2) ":" (/x$/ ? "--x" : "---") }' | setfacl --set-file=- "$2"
}`

// gates returns a directory below top that only those users can reach who can enter dir, and the commands that create it. It lies
// below one directory for each element of dir.
func gates(top, dir string) (inner string, setup []string) {
	setup = []string{gateFunction, shell.Command("install -d -m 755 %s %s", viewRoot, top)}
	inner = top
	original := "/"
	for i, name := range strings.Split(strings.TrimPrefix(path.Clean(dir), "/"), "/") {
		original = path.Join(original, name)
		inner = fmt.Sprintf("%s/%d", inner, i+1)
		setup = append(setup, shell.Command("gate %s %s", original, inner))
	}
	return inner, setup
}
