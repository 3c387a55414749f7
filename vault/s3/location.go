package s3

import (
	"errors"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// maxPrefixSize leaves room for the vault's paths within S3's limit of 1,024 bytes per key.
const maxPrefixSize = 900

// Location is the address of a vault in a bucket. It contains no secret.
type Location struct {
	Host      string // with the port, unless that is the default
	Bucket    string
	Prefix    string // without a slash at either end; may be empty
	PlainHTTP bool
}

// ParseLocation parses "s3:https://HOST[:PORT]/BUCKET[/PREFIX]". As in restic, the scheme may be http or absent.
// Errors never quote the text, because a mistyped location may contain a secret.
func ParseLocation(text string) (Location, error) {
	address, err := parseURL(text)
	if err != nil {
		return Location{}, err
	}
	host, err := canonicalHost(address)
	if err != nil {
		return Location{}, err
	}
	segments := strings.FieldsFunc(address.Path, func(r rune) bool { return r == '/' })
	if len(segments) == 0 {
		return Location{}, errors.New("the S3 location names no bucket; use s3:https://HOST/BUCKET")
	}
	if s3utils.CheckValidBucketName(segments[0]) != nil {
		return Location{}, errors.New("the bucket name is invalid; it must have 3 to 63 letters, digits, dots or hyphens")
	}
	if err := checkPrefix(segments[1:]); err != nil {
		return Location{}, err
	}
	return Location{Host: host, Bucket: segments[0], Prefix: strings.Join(segments[1:], "/"), PlainHTTP: address.Scheme == "http"}, nil
}

func parseURL(text string) (*url.URL, error) {
	errForm := errors.New("an S3 location has the form s3:https://HOST[:PORT]/BUCKET[/PREFIX]")
	rest, ok := strings.CutPrefix(text, "s3:")
	switch {
	case !ok:
		return nil, errForm
	case strings.Contains(rest, "@"): // anywhere, because a secret key may contain slashes
		return nil, errors.New("an S3 location must not contain a login; put the keys in the credentials file")
	case strings.ContainsAny(rest, "?#"):
		return nil, errors.New("an S3 location must not contain a query or a fragment")
	}
	if !strings.Contains(rest, "://") {
		// restic takes the path of this short form literally.
		rest = "https://" + strings.ReplaceAll(strings.TrimPrefix(rest, "//"), "%", "%25")
	}
	address, err := url.Parse(rest)
	if err != nil || (address.Scheme != "https" && address.Scheme != "http") {
		return nil, errForm
	}
	return address, nil
}

func canonicalHost(address *url.URL) (string, error) {
	name := strings.ToLower(address.Hostname())
	isIP := net.ParseIP(name) != nil
	isDomain := s3utils.IsValidDomain(name) && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789.-_") == ""
	if !isIP && !isDomain {
		return "", errors.New("the S3 location has no valid host name")
	}
	if strings.Contains(name, ":") {
		name = "[" + name + "]"
	}
	if address.Port() == "" {
		return name, nil
	}
	port, err := strconv.ParseUint(address.Port(), 10, 16)
	if err != nil || port == 0 {
		return "", errors.New("the port in the S3 location must be between 1 and 65535")
	}
	isDefault := (address.Scheme == "https" && port == 443) || (address.Scheme == "http" && port == 80)
	if isDefault {
		return name, nil
	}
	return name + ":" + strconv.FormatUint(port, 10), nil
}

func checkPrefix(segments []string) error {
	prefix := strings.Join(segments, "/")
	switch {
	case slices.Contains(segments, ".") || slices.Contains(segments, ".."):
		return errors.New(`the prefix in the S3 location must not contain "." or ".."`)
	case !utf8.ValidString(prefix) || strings.ContainsFunc(prefix, unicode.IsControl) || strings.Contains(prefix, "@"):
		return errors.New(`the prefix in the S3 location must be UTF-8 without control characters or "@"`)
	case len(prefix) > maxPrefixSize:
		return errors.New("the prefix in the S3 location is longer than 900 bytes")
	}
	return nil
}

// String returns the canonical form, which ParseLocation and restic accept.
func (l Location) String() string {
	address := url.URL{Scheme: "https", Host: l.Host, Path: "/" + l.Bucket}
	if l.PlainHTTP {
		address.Scheme = "http"
	}
	if l.Prefix != "" {
		address.Path += "/" + l.Prefix
	}
	return "s3:" + address.String()
}

// key returns the key of the object at a path within the vault.
func (l Location) key(path string) string {
	if l.Prefix == "" {
		return path
	}
	return l.Prefix + "/" + path
}
