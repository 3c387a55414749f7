package problem

import (
	"strings"
	"testing"
)

func TestFail_KeepsANestedReplicaAtTheTopOfThePool(t *testing.T) {
	e := Fail(CodeReplicaModified, "replica", "photos/raw@nas-a", "target", "nas-b", "share", "photos/raw")
	if want := "restore photos/raw@nas-a --as photos-raw-kept"; !strings.Contains(e.Text(), want) {
		t.Errorf("the error lacks %q:\n%s", want, e.Text())
	}
}
