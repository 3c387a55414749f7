package s3

import (
	"fmt"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
)

func TestParseAddress(t *testing.T) {
	for _, c := range []struct{ text, endpoint, want string }{
		{"https://s3.example.org/nas/a", "", "s3:https://s3.example.org/nas/a"},
		{"s3.example.org/nas", "", "s3:https://s3.example.org/nas"},
		{"minio:9000/nas", "", "s3:https://minio:9000/nas"},
		{"https://nas.s3.example.org", "", "s3:https://s3.example.org/nas"},
		{"https://my.nas.s3.eu-west-1.amazonaws.com/a/", "", "s3:https://s3.eu-west-1.amazonaws.com/my.nas/a"},
		{"https://s3.eu-west-1.amazonaws.com/nas", "", "s3:https://s3.eu-west-1.amazonaws.com/nas"},
		{"nas.fsn1.your-objectstorage.com", "", "s3:https://fsn1.your-objectstorage.com/nas"},
		{"https://nas.store.example.org/a", "store.example.org", "s3:https://store.example.org/nas/a"},
		{"s3://nas", "http://store:9000", "s3:http://store:9000/nas"},
		{"s3://nas/path", "store.example.org", "s3:https://store.example.org/nas/path"},
		{"arn:aws:s3:::my.nas/a/*", "store.example.org", "s3:https://store.example.org/my.nas/a"},
		{"s3://store.example.org/nas", "", "s3:https://store.example.org/nas"},
		{"s3://store/nas", "", "s3:https://store/nas"},
		{"s3://nas", "", "not the provider's endpoint"},
		{"s3://nas", "http://store:9001/api/v1/service-account-credentials", "not the provider's endpoint"},
		{"s3://my.nas/path", "store.example.org", "a bucket or with a host"},
		{"https://eu.s3.example.org/nas", "", "host name or of the path"},
		{"https://store.example.org", "", "names no bucket"},
		{"https://id:secret@store.example.org/nas", "", "login"},
	} {
		got, err := ParseAddress(c.text, c.endpoint)
		isRight := got.String() == c.want
		if err != nil {
			isRight = strings.Contains(err.Error(), c.want)
		}
		if !isRight || !IsAddress(c.text) {
			t.Errorf("%s gives %v (%v), want %s", c.text, got, err, c.want)
		}
	}
}

func TestJoinAddress(t *testing.T) {
	for endpoint, bucket := range map[string]string{
		"s3.wasabisys.com": "nas/a", "https://s3.wasabisys.com/nas": "s3://nas/a", "nas.s3.wasabisys.com/": "arn:aws:s3:::nas/a",
	} {
		if got, err := JoinAddress(endpoint, bucket); got.String() != "s3:https://s3.wasabisys.com/nas/a" {
			t.Errorf("%s and %s give %v (%v)", endpoint, bucket, got, err)
		}
	}
}

func TestParseCredentials_FilesOfProviders(t *testing.T) {
	const rclone = "[drive]\ntoken = {\"a\": 1}\n[s3]\naccess_key_id = id\nsecret_access_key = s/+\n"
	for text, want := range map[string]profile{
		"\ufeffAccess key ID,Secret access key\r\nid,s/+\r\n":             {},
		"User Name,Access Key Id,Secret Access Key\n\"Zoë, B\",id,s/+":    {},
		"AWSAccessKeyId=id\r\nAWSSecretKey=s/+":                           {},
		`{"AccessKey": {"AccessKeyId": "id", "SecretAccessKey": "s\/+"}}`: {},
		`{"url":"u","accessKey":"id","secretKey":"s/+","api":"s3v4"}`:     {endpoint: "u"},
		"B2_ACCOUNT_ID=id\nB2_ACCOUNT_KEY=s/+":                            {},
		"keyID: id\nkeyName: my key\napplicationKey: s/+":                 {},
		"AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=s/+\nSECRET_KEY=a b": {},
		rclone + "endpoint = https://e\nstorage_class = STANDARD_IA":      {endpoint: "https://e", storageClass: "STANDARD_IA"},
		rclone + "force_path_style = false":                               {lookup: minio.BucketLookupDNS},
	} {
		want.accessKey = "id"
		want.secretKey = "s/+"
		if got, err := ParseCredentials([]byte(text)); err != nil || got.reveal() != want {
			t.Errorf("%q was not parsed as %+v: %v", text, want, err)
		}
	}
	for text, want := range map[string]string{
		rclone + "[b2]\naccount = a\nkey = b":       "several profiles",
		rclone + "storage_class = GLACIER":          "archive",
		"Access key ID,Secret access key\na,b\nc,d": "one row",
		`{"accessKey": "id"`:                        "JSON",
		`{"accessKey": "id"}`:                       "secret key",
		`{"accessKey": "a\nb", "secretKey": "c"}`:   "ASCII",
	} {
		if _, err := ParseCredentials([]byte(text)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q gives error %v, want %q", text, err, want)
		}
	}
}
