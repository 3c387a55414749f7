package conf

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"btrmesh/internal/parse"
)

// webAddress is an address or "off".
type webAddress struct{ address }

func (v webAddress) Set(s string) error {
	if on, err := parse.Switch(s); s != "" && err == nil && !on {
		*v.to = "off"
		return nil
	}
	if v.address.Set(s) != nil {
		return fmt.Errorf("must be off or ADDR:PORT, such as 0.0.0.0:8485, not %q", s)
	}
	return nil
}

// hostList is a list of HOST or HOST:PORT. It also accepts the URLs of the hosts.
type hostList struct{ text }

var hostPattern = regexp.MustCompile(`^(?:https?://)?([a-z0-9_.-]+|\[[0-9a-f:.]+\])(:\d{1,5})?/?$`)

func (v hostList) Set(s string) error {
	var hosts []string
	for item := range strings.FieldsSeq(strings.ReplaceAll(s, ",", " ")) {
		match := hostPattern.FindStringSubmatch(strings.ToLower(item))
		if match == nil {
			return errors.New("must list names such as nas.example.org or nas.lan:8080, without paths or wildcards")
		}
		host, port := match[1], match[2]
		if port != ":80" && port != ":443" { // browsers omit default ports
			host += port
		}
		hosts = append(hosts, host)
	}
	return v.text.Set(strings.Join(hosts, ", "))
}

// basePath is a URL path. It is stored with a leading slash and without a trailing one.
type basePath struct{ text }

var basePathPattern = regexp.MustCompile(`^(/[\w~-][\w.~-]*)*$`)

func (v basePath) Set(s string) error {
	path := strings.TrimSuffix("/"+strings.Trim(s, "/ "), "/")
	if !basePathPattern.MatchString(path) {
		return fmt.Errorf("must be a path such as /btrmesh, not %q", s)
	}
	return v.text.Set(path)
}
