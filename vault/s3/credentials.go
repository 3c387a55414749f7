package s3

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"

	"btrmesh/internal/textfile"
)

// MaxCredentialsSize is the largest credentials file, in bytes.
const MaxCredentialsSize = 16 << 10

// Credentials are the static keys of an S3 account. Every way to print or marshal them hides the keys.
type Credentials struct {
	// A function keeps the keys from fmt even in an unexported field of another struct, where Format is not called.
	reveal func() profile
}

// profile is one section of a credentials file.
type profile struct {
	accessKey, secretKey, token string
	region                      string
	endpoint, storageClass      string
	lookup                      minio.BucketLookupType
}

// keyNames lists the names of the access key and the secret key, as settingName returns them. The first pair in a file counts.
var keyNames = [][2]string{
	{"awsaccesskeyid", "awssecretaccesskey"},
	{"awsaccesskeyid", "awssecretkey"}, // AWS's rootkey.csv
	{"accesskeyid", "secretaccesskey"}, // AWS's CSV and JSON, rclone
	{"accesskey", "secretkey"},         // MinIO, s3cmd
	{"b2accountid", "b2accountkey"},
	{"b2applicationkeyid", "b2applicationkey"},
	{"keyid", "applicationkey"}, // B2's console
	{"keyid", "secretkey"},      // Garage
	{"account", "key"},          // rclone for B2
}

// ParseCredentials parses an environment, INI, CSV or JSON file with one pair of keys, or with a profile named "default".
// It ignores unknown settings. Errors never quote the text.
func ParseCredentials(text []byte) (Credentials, error) {
	if len(text) > MaxCredentialsSize {
		return Credentials{}, errors.New("the credentials file is larger than 16 KiB")
	}
	sections, err := parseSections(textfile.Decode(text))
	if err != nil {
		return Credentials{}, err
	}
	chosen, err := chooseSection(sections)
	if err != nil {
		return Credentials{}, err
	}
	keys, err := chosen.profile()
	if err != nil {
		return Credentials{}, err
	}
	return Credentials{reveal: func() profile { return keys }}, nil
}

func chooseSection(sections map[string]section) (section, error) {
	if chosen, hasDefault := sections[defaultSection]; hasDefault || len(sections) == 0 {
		return chosen, nil
	}
	candidates := slices.Collect(maps.Values(sections))
	if len(candidates) > 1 {
		candidates = slices.DeleteFunc(candidates, func(s section) bool {
			_, secret := s.keys()
			return secret.value == ""
		})
	}
	if len(candidates) != 1 {
		return nil, errors.New("the credentials file has several profiles, but none named [default]; keep only the one for this bucket")
	}
	return candidates[0], nil
}

// keys returns the first complete pair, or else at most one key.
func (s section) keys() (access, secret setting) {
	for _, names := range keyNames {
		if s[names[0]] != (setting{}) && s[names[1]] != (setting{}) {
			return s[names[0]], s[names[1]]
		}
		access = cmp.Or(access, s[names[0]])
	}
	if access == (setting{}) {
		return access, s[keyNames[0][1]]
	}
	return access, setting{}
}

func (s section) profile() (profile, error) {
	access, secret := s.keys()
	token := cmp.Or(s["awssessiontoken"], s["sessiontoken"])
	region := cmp.Or(s["awsregion"], s["region"], s["awsdefaultregion"])
	class, style := s["storageclass"], s["addressingstyle"]
	if err := cmp.Or(access.err, secret.err, token.err, region.err, class.err, style.err); err != nil {
		return profile{}, err
	}
	p := profile{
		accessKey: access.value, secretKey: secret.value, token: token.value, region: region.value, storageClass: class.value,
		endpoint: cmp.Or(s["awsendpointurls3"], s["awsendpointurl"], s["endpointurl"], s["endpoint"], s["hostbase"], s["url"]).value,
	}
	switch {
	case style.value == "virtual", s["forcepathstyle"].value == "false":
		p.lookup = minio.BucketLookupDNS
	case style.value == "path":
		p.lookup = minio.BucketLookupPath
	case style.value != "" && style.value != "auto":
		return profile{}, errors.New("the addressing style in the credentials file must be auto, path or virtual")
	}
	return p, p.check()
}

func (p profile) check() error {
	switch {
	case p.accessKey == "":
		return errors.New("the credentials file does not set AWS_ACCESS_KEY_ID or another access key")
	case p.secretKey == "":
		return errors.New("the credentials file does not set AWS_SECRET_ACCESS_KEY or another secret key")
	case p.region != "" && !isIdentifier(p.region):
		return errors.New("the region in the credentials file is invalid")
	case p.storageClass != "" && !isIdentifier(p.storageClass):
		return errors.New("the storage class in the credentials file is invalid")
	case isArchiveClass(p.storageClass):
		return errors.New("the storage class is an archive, whose files a vault cannot read")
	}
	return nil
}

// Endpoint returns the server that the file names, or "".
func (c Credentials) Endpoint() string { return c.reveal().endpoint }

// String returns a placeholder.
func (Credentials) String() string { return "[S3 credentials]" }

// Format writes the placeholder for every verb.
func (c Credentials) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, c.String()) }

// MarshalText returns the placeholder.
func (c Credentials) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// redact removes the keys from a server's message.
func (c Credentials) redact(message string) string {
	keys := c.reveal()
	for _, secret := range []string{keys.token, keys.secretKey, keys.accessKey} {
		if secret != "" {
			message = strings.ReplaceAll(message, secret, "[hidden]")
		}
	}
	return message
}

// isIdentifier reports whether text looks like a region or an error code, and so is safe to print.
func isIdentifier(text string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyz0123456789-_."
	return text != "" && len(text) <= 64 && strings.Trim(strings.ToLower(text), allowed) == ""
}
