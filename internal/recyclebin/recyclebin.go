// Package recyclebin recognises the folders in which programs put a file aside instead of deleting it.
package recyclebin

import (
	"slices"
	"strings"
)

// names lists the bins of file servers, desktops and Syncthing, in lower case.
var names = []string{"#recycle", "@recycle", ".recycle", "$recycle.bin", ".trash", ".trashes", ".stversions"}

// StagingPrefix begins the name of a folder in which a restore keeps unfinished files. Like a bin, it can be emptied without a loss.
const StagingPrefix = ".btrmesh-restore-"

// Contains reports whether a path is a bin or lies in one.
func Contains(name string) bool {
	for element := range strings.SplitSeq(strings.ToLower(name), "/") {
		if slices.Contains(names, element) || strings.HasPrefix(element, ".trash-") || strings.HasPrefix(element, StagingPrefix) {
			return true
		}
	}
	return false
}
