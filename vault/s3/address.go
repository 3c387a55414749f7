package s3

import (
	"errors"
	"net/url"
	"regexp"
	"strings"
)

var (
	bucketOnly = regexp.MustCompile(`^(?:s3://|arn:aws[a-z-]*:s3:::)(.*?)(?:/\*)?$`)
	webAddress = regexp.MustCompile(`^(?i:https?://|[a-z0-9-]+(\.[a-z0-9-]+)+(:\d+)?(/|$)|[a-z0-9-]+:\d+/)`)

	// These split a host name into a bucket and an endpoint.
	providerHost = regexp.MustCompile(`^(.+)\.(` +
		`s3(?:[.-][a-z0-9.-]+)?\.(?:amazonaws\.com(?:\.cn)?|backblazeb2\.com|wasabisys\.com|scw\.cloud|cloud\.ovh\.net)|` +
		`[a-z0-9-]+\.(?:digitaloceanspaces|linodeobjects|your-objectstorage)\.com|` +
		`[0-9a-f]{32}(?:\.[a-z]+)?\.r2\.cloudflarestorage\.com|storage\.googleapis\.com)$`)
	likelyHost = regexp.MustCompile(`^(.+)\.(s3[.-].+\..+)$`)
)

// IsAddress reports whether text has one of the forms that ParseAddress knows.
func IsAddress(text string) bool {
	return strings.HasPrefix(text, "s3:") || bucketOnly.MatchString(text) || webAddress.MatchString(text)
}

// ParseAddress is like ParseLocation, but also takes the addresses that providers show: [https://]HOST/BUCKET,
// [https://]BUCKET.HOST, s3://BUCKET and an ARN. The last two need the endpoint, which may otherwise be empty.
func ParseAddress(text, endpoint string) (Location, error) {
	server, err := parseURL("s3:" + endpoint)
	if err != nil || strings.Trim(server.Path, "/") != "" { // MinIO's file has the address of a page in its console
		server = &url.URL{}
	}
	if match := bucketOnly.FindStringSubmatch(text); match != nil {
		return parseBucketOnly(text, match[1], server)
	}
	if strings.HasPrefix(text, "s3:") {
		return ParseLocation(text)
	}
	address, err := parseURL("s3:" + text)
	if err != nil {
		return Location{}, err
	}
	bucket, host, err := splitHost(address, server)
	if err != nil {
		return Location{}, err
	}
	address.Host = host
	return locationAt(address, bucket+address.Path)
}

// JoinAddress returns the location of a bucket, given as BUCKET[/PREFIX], s3://BUCKET or an ARN, at an endpoint. The endpoint
// may name the bucket already, as some consoles show it.
func JoinAddress(endpoint, bucket string) (Location, error) {
	server, err := parseURL("s3:" + endpoint)
	if err != nil {
		return Location{}, err
	}
	path := bucketOnly.ReplaceAllString(bucket, "$1")
	name, _, _ := strings.Cut(path, "/")
	if named := strings.Trim(server.Path, "/"); named != "" && named != name {
		return Location{}, errors.New("the endpoint has a path that is not the bucket")
	}
	if match := providerHost.FindStringSubmatch(server.Host); match != nil && match[1] == name {
		server.Host = match[2]
	}
	return locationAt(server, path)
}

func locationAt(server *url.URL, path string) (Location, error) {
	return ParseLocation("s3:" + (&url.URL{Scheme: server.Scheme, Host: server.Host, Path: "/" + path}).String())
}

func parseBucketOnly(text, path string, server *url.URL) (Location, error) {
	first, rest, _ := strings.Cut(path, "/")
	looksLikeHost := strings.ContainsAny(first, ".:") || first == "localhost" || first == server.Host
	mayBeHost := looksLikeHost || server.Host == ""                           // without an endpoint, only that reading can work
	isResticForm := strings.HasPrefix(text, "s3:") && mayBeHost && rest != "" // s3://HOST/BUCKET
	switch {
	case isResticForm && (server.Host == "" || strings.EqualFold(server.Host, first)):
		return ParseLocation(text)
	case isResticForm:
		return Location{}, errors.New("the address may begin with a bucket or with a host; write s3:https://HOST/BUCKET")
	case server.Host == "":
		return Location{}, errors.New("the address names a bucket, but not the provider's endpoint; " +
			"write s3:https://ENDPOINT/BUCKET, which for AWS is s3:https://s3.amazonaws.com/BUCKET")
	}
	return locationAt(server, path)
}

// splitHost returns the bucket that the host of an address begins with, or "", and the rest of that host.
func splitHost(address, server *url.URL) (bucket, host string, err error) {
	host = strings.ToLower(address.Host)
	if match := providerHost.FindStringSubmatch(host); match != nil {
		return match[1], match[2], nil
	}
	if bucket, isBelow := strings.CutSuffix(host, "."+server.Host); isBelow && server.Host != "" {
		return bucket, server.Host, nil
	}
	match := likelyHost.FindStringSubmatch(host)
	switch {
	case match == nil || host == server.Host:
		return "", host, nil
	case strings.Trim(address.Path, "/") != "":
		return "", "", errors.New("the bucket may be the start of the host name or of the path; write s3:https://ENDPOINT/BUCKET")
	}
	return match[1], match[2], nil
}
