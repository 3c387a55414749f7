package webui

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/s3test"
)

var invalidField = regexp.MustCompile(`aria-describedby="help-([^"]+)" autofocus aria-invalid`)

// wantErrorAt posts a form, checks that it fails at one field, and returns it as it is shown again.
func wantErrorAt(b *meshtest.Browser, f meshtest.Form, field, message string) meshtest.Form {
	b.T.Helper()
	page := b.Post(f.Action, f.Values).Body.String()
	again := b.ReadForm(page)
	if found := invalidField.FindStringSubmatch(page); found == nil || found[1] != field || !strings.Contains(again.Text, message) {
		b.T.Errorf("the error is at %q, want %q at %s: %s", found, message, field, again.Text)
	}
	return again
}

// filled opens a form and types alternating names and values into it.
func filled(b *meshtest.Browser, path string, input ...string) meshtest.Form {
	b.T.Helper()
	f := b.OpenForm(path)
	for i := 0; i < len(input); i += 2 {
		f.Values.Set(input[i], input[i+1])
	}
	return f
}

func TestWeb_ReportsBucketErrorsAtTheirFields(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a, server := f.Nodes[0].Browse(), f.StartBucket(s3test.Options{})
		a.MustAddVault("usb")
		endpoint := "http://" + server.Location.Host
		for _, c := range []struct{ refusal, name, bucket, field, message string }{
			{"SignatureDoesNotMatch", "cloud", server.Location.Bucket, "secret-key", "does not accept the secret key"},
			{"InvalidAccessKeyId", "cloud", server.Location.Bucket, "access-key", "does not know the access key"},
			{"", "cloud", "typo", "bucket", "typo does not exist"},
			{"", "usb", server.Location.Bucket, "name", "usb exists already"},
			{"", a.Name, server.Location.Bucket, "name", "Give the vault another name"},
		} {
			server.Inject(nil)
			if c.refusal != "" {
				server.Inject(s3test.Refuse(http.StatusForbidden, c.refusal, "refused"))
			}
			form := filled(a, "/places?do=add-bucket",
				"endpoint", endpoint, "bucket", c.bucket, "name", c.name, "access-key", "ID", "secret-key", "SECRET")
			wantErrorAt(a, form, c.field, c.message)
		}
		whole := filled(a, "/places?do=add-vault",
			"location", "s3:"+endpoint+"/typo", "name", "cloud", "access-key", "ID", "secret-key", "SECRET")
		wantErrorAt(a, whole, "location", "typo does not exist")
	})
}

func TestWeb_ReportsATakenTaskNameAtItsField(t *testing.T) {
	meshtest.WithPair(t, 300, func(_ *meshtest.Cluster, a, _ *meshtest.Member, task string) {
		a.NewShare("music", nil)
		user := a.Browse()
		const add = "/send?do=add&to=nas-b:tank&share="
		wantErrorAt(user, filled(user, add+"tank:music", "name", task), "name", "task called "+task+" already exists")
		wantErrorAt(user, filled(user, add+"tank:photos", "name", "second"), "share", "photos already replicates")
	})
}

func TestWeb_KeepsTheURLOfAChannelWithAnInvalidName(t *testing.T) {
	meshtest.WithUncheckedCluster(t, 1, func(f *meshtest.Cluster) {
		a := f.Nodes[0].Browse()
		const secret = "http://127.0.0.1/secret-topic"
		again := wantErrorAt(a, filled(a, "/alerts?do=add-channel", "kind", "ntfy", "url", secret, "name", "my phone"), "name", "characters from")
		if strings.Contains(again.Text+again.Values.Encode(), "secret-topic") {
			a.T.Errorf("the form repeats the URL: %v", again.Values)
		}
		again.Values.Set("name", "phone")
		wantWords(a.T, a.Submit(again), "Added the channel phone")
		same, err := a.AddAlertChannel(a.Ctx(), control.AddAlertChannel{Kind: "ntfy", URL: secret})
		if err != nil || !same.Unchanged {
			a.T.Errorf("the channel has another URL: %+v, %v", same, err)
		}
	})
}
