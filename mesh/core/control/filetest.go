package control

import "btrmesh/files/fileapi"

// RestoreTest is the answer to a test restore.
type RestoreTest struct {
	fileapi.RestoreTest
	Plan *Plan `json:"plan,omitempty"`
}
