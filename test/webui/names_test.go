package webui

import (
	"net/url"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestWeb_TaskCalledNewHasAPage(t *testing.T) {
	meshtest.WithPair(t, 300, func(_ *meshtest.Cluster, a, _ *meshtest.Member, task string) {
		_, err := a.RenameTask(a.Ctx(), control.RenameTask{Task: task, Name: "new"})
		a.Check(err)
		user := a.Browse()
		user.WantText("/tasks/new", "Rename…")
		user.Does("/tasks/new", "disable", url.Values{})
	})
}
