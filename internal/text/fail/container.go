package fail

import "btrmesh/mesh/control"

// NotPersistent reports that a file would not outlast the container. what is a phrase such as "a vault".
func NotPersistent(what, path string, why error) *control.Error {
	return control.Errorf(control.CodeBadDestination, "cannot put %s at %s: %v.", what, path, why).
		Fact("use a directory on a disk of the host, and list it under volumes in compose.yaml")
}
