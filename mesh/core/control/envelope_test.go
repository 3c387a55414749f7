package control

import (
	"testing"

	"btrmesh/internal/problem"
)

func TestEncodeError(t *testing.T) {
	want := `{"schema":1,"kind":"error","code":"pool_not_found","exit":5,"message":"nas-b has no pool \"x\".",` +
		`"facts":["tank"],"hints":["btrmesh pool list --on nas-b"],"args":{"pool":"x","pools":"tank","target":"nas-b"}}` + "\n"
	if got := string(EncodeError(problem.Fail(problem.CodePoolNotFound, "target", "nas-b", "pool", "x", "pools",
		[]string{"tank"}))); got != want {
		t.Errorf("JSON is %s", got)
	}
}
