package s3

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"
)

var validLocations = map[string]string{
	"s3:https://s3.example.org/bucket":           "s3:https://s3.example.org/bucket",
	"s3:https://S3.Example.org:443/bucket/a//b/": "s3:https://s3.example.org/bucket/a/b",
	"s3:http://127.0.0.1:9000/My-Bucket":         "s3:http://127.0.0.1:9000/My-Bucket",
	"s3:http://[::1]:80/bucket/a%20b":            "s3:http://[::1]/bucket/a%20b",
	"s3:s3.example.org/bucket/a%20b":             "s3:https://s3.example.org/bucket/a%2520b",
	"s3://s3.example.org:8443/bucket/ä":          "s3:https://s3.example.org:8443/bucket/%C3%A4",
}

func TestParseLocation(t *testing.T) {
	for text, want := range validLocations {
		if got, err := ParseLocation(text); err != nil || got.String() != want {
			t.Errorf("%s gives %v (%v), want %s", text, got, err, want)
		}
	}
	invalid := map[string]string{
		"/mnt/SECRET":                             "has the form",
		"s3:ftp://host/SECRET":                    "has the form",
		"s3:https://host:SECRET/bucket":           "has the form",
		"s3:https://key:SECRET@host/bucket":       "login",
		"s3:https://key/a/SECRET@host/bucket":     "login",
		"s3:https://host/bucket?key=SECRET":       "query",
		"s3:https:///bucket":                      "host name",
		"s3:https://host:65536/bucket":            "port",
		"s3:https://host/":                        "no bucket",
		"s3:https://host/SECRET+":                 "bucket name",
		"s3:https://host/bucket/../other":         `".."`,
		"s3:https://host/bucket/%0A":              "control",
		"s3:host/b-1/" + strings.Repeat("x", 901): "longer",
	}
	for text, want := range invalid {
		if _, err := ParseLocation(text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%s gives error %v, want %q", text, err, want)
		}
	}
}

func FuzzParseLocation(f *testing.F) {
	for text := range validLocations {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		location, err := ParseLocation(text)
		if err != nil {
			return
		}
		if again, err := ParseLocation(location.String()); err != nil || again != location {
			t.Errorf("%q gives %#v, but its canonical form gives %#v (%v)", text, location, again, err)
		}
	})
}

var validCredentials = []struct {
	text string
	want profile
}{
	{"AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=a/b+c=", profile{accessKey: "id", secretKey: "a/b+c="}},
	{
		"\ufeff# keys\r\nexport AWS_ACCESS_KEY_ID='id' # mine\r\nexport AWS_SECRET_ACCESS_KEY=\"a #b\"\r\nRESTIC_PASSWORD=ä x\r\n" +
			"AWS_SESSION_TOKEN=t\r\nAWS_DEFAULT_REGION=eu-1\r\n",
		profile{accessKey: "id", secretKey: "a #b", token: "t", region: "eu-1"},
	},
	{"[nas]\naws_access_key_id = id\naws_secret_access_key = s\nregion = r", profile{accessKey: "id", secretKey: "s", region: "r"}},
	{
		"[default]\naws_access_key_id=id\naws_secret_access_key=s\n[other]\naws_access_key_id=x\naws_session_token=t",
		profile{accessKey: "id", secretKey: "s"},
	},
}

func TestParseCredentials(t *testing.T) {
	for _, test := range validCredentials {
		if got, err := ParseCredentials([]byte(test.text)); err != nil || got.reveal() != test.want {
			t.Errorf("%q was not parsed as %+v: %v", test.text, test.want, err)
		}
	}
	invalid := map[string]string{
		"":                                   "does not set AWS_ACCESS_KEY_ID",
		"AWS_ACCESS_KEY_ID=SECRET":           "does not set AWS_SECRET_ACCESS_KEY",
		"\nSECRET":                           "line 2 of the credentials file is not of the form",
		"AWS_SECRET_ACCESS_KEY='SECRET":      "closing quote",
		"AWS_SECRET_ACCESS_KEY=SECRET more":  "text after",
		"AWS_SECRET_ACCESS_KEY=SECRET\u00e4": "ASCII",
		"[a]\nregion=SECRET\n[b]\nregion=b":  "several profiles",
		strings.Repeat("SECRET", 3000):       "16 KiB",
		"AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b\nAWS_REGION=SECRET/": "region",
	}
	for text, want := range invalid {
		_, err := ParseCredentials([]byte(text))
		message := strings.ReplaceAll(fmt.Sprint(err), "AWS_SECRET_", "")
		if !strings.Contains(fmt.Sprint(err), want) || strings.Contains(message, "SECRET") {
			t.Errorf("%.80q gives error %v, want %q", text, err, want)
		}
	}
}

func FuzzParseCredentials(f *testing.F) {
	for _, test := range validCredentials {
		f.Add([]byte(test.text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		login, err := ParseCredentials(text)
		if err != nil {
			return
		}
		keys := login.reveal()
		if keys.accessKey == "" || keys.secretKey == "" || strings.ContainsAny(keys.accessKey+keys.token+keys.region, "\r\n\x00") {
			t.Errorf("%q gives keys that are unfit for a header", text)
		}
	})
}

func TestCredentials_PrintsAPlaceholder(t *testing.T) {
	login, err := ParseCredentials([]byte("AWS_ACCESS_KEY_ID=SECRET\nAWS_SECRET_ACCESS_KEY=SECRET"))
	if err != nil {
		t.Fatal(err)
	}
	encoded, err := json.Marshal(login)
	nested := struct{ hidden Credentials }{login}
	text := fmt.Sprintf("%s %v %#v %q %+v %#v", encoded, login, login, &login, nested, nested)
	if err != nil || strings.Contains(text, "SECRET") || strings.Count(text, login.String()) != 4 {
		t.Errorf("printed %s (%v)", text, err)
	}
}

func TestHistory_OrdersVersionsOfOneSecond(t *testing.T) {
	at := time.Unix(100, 0)
	older := version{id: "older", created: at}
	newer := version{id: "newer", created: at}
	later := version{id: "later", created: at.Add(time.Second), isLatest: true}
	for _, listing := range [][]version{{later, newer, older}, {older, newer, later}} {
		var h history
		for _, v := range listing {
			h.add(v, at)
		}
		if h.then != newer || h.latest != later {
			t.Errorf("a listing that begins with %s gives %s then and %s now", listing[0].id, h.then.id, h.latest.id)
		}
	}
}

func TestTimeInVersionID(t *testing.T) {
	want := time.Date(2025, 6, 1, 0, 0, 0, 1, time.UTC)
	if got, ok := timeInVersionID(fmt.Sprintf("%016x%016x", math.MaxInt64-want.UnixNano(), 7)); !ok || !got.Equal(want) {
		t.Errorf("got %v (%t), want %v", got, ok, want)
	}
	for _, id := range []string{"null", strings.Repeat("0", 32), strings.Repeat("7", 32), strings.Repeat("f", 32)} {
		if got, ok := timeInVersionID(id); ok {
			t.Errorf("%s gives the time %v", id, got)
		}
	}
}
