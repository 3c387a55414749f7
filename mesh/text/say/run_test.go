package say_test

import (
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/say"
)

func TestRun_NamesSharedSend(t *testing.T) {
	for want, r := range map[string]control.Run{
		"ok": {Result: control.ResultOK},
		"ok; sent together with photos-nas-c, photos-nas-d": {Record: control.Record{Together: []string{
			"photos-nas-c",
			"photos-nas-d",
		}}, Result: control.ResultOK},
	} {
		if got := new(say.Style).Run(r); got != want {
			t.Errorf("it says %q, want %q", got, want)
		}
	}
}
