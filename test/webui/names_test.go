package webui

import (
	"net/url"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
)

func TestWeb_TaskCalledNewHasAPage(t *testing.T) {
	meshtest.WithPair(t, 300, func(_ *meshtest.Cluster, a, _ *meshtest.Member, _ string) {
		a.NewShare("music", nil)
		a.AddWith(control.AddTask{Share: "music", To: "nas-b:tank", Name: "new", EverySeconds: 300})
		user := a.Browse()
		user.WantText("/tasks/new", "Rename…")
		user.Does("/tasks/new", "disable", url.Values{})
	})
}
