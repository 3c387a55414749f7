//go:build root

package guides

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"

	"btrmesh/test/support/lab"
)

//test:full
func TestManual_WeeklyReport(t *testing.T) {
	t.Parallel()
	r := lab.NewReader(t)
	received := make(chan string, 16)
	phone := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		body, _ := io.ReadAll(request.Body) // a short body fails the comparison
		received <- string(body)
	}))
	err := errors.Join(phone.Listener.Close(), r.A.Within(func() (err error) {
		phone.Listener, err = new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
		return err
	}))
	if err != nil {
		t.Fatal(err)
	}
	phone.Start()
	defer phone.Close()
	r.A.InPool("mkdir .snapshots; btrfs subvolume create .snapshots/stray; cp photos/beach.jpg .snapshots/stray; sync -f .")
	r.A.Must("alert", "add", "ntfy", phone.URL+"/topic")
	r.Follow("alerts.md", "Get a weekly report")
	want := regexp.MustCompile(`^nas-a: report: .*safe\.\n\nNo open problems\.\n` +
		`Notice: this data is in no share, so it has no copy: .*/\.snapshots/stray.*\.\n` +
		`nas-b:tank: 1 share, ok; newest copy .*, oldest from \d{4}-\d\d-\d\d; [\d.]+ ?\w+ free; .*checked`)
	report := <-received
	t.Log(report)
	if !want.MatchString(report) {
		t.Error("the report lacks a fact")
	}
}
