package web

import (
	"context"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/web/form"
	"btrmesh/state"
)

const (
	maxHosts      = 32  // names that the owner can add under Access
	maxHostLength = 259 // a DNS name and a port
	resolverFile  = "/etc/resolv.conf"
)

const hostRefusal = "This host name is not allowed. Open the web UI by its IP address, and add the name under Settings, Access."

// privateDomains cannot be registered in the public DNS; see RFC 6762 with its appendix G, and RFC 8375.
var privateDomains = []string{"local", "home.arpa", "internal", "lan", "home", "corp", "intranet", "private", "localdomain"}

// allowsHost reports whether host is an IP address, a name that the owner has listed, or one of this machine's names.
// Rejecting other names prevents DNS rebinding attacks.
func (s *Server) allowsHost(host string) bool {
	host = hostName(host)
	if net.ParseIP(host) != nil {
		return true
	}
	machine, _ := os.Hostname() // without it, the appliance's name remains
	if isOwnName(host, []string{"localhost", machine, s.API.Name()}, s.searchDomains) {
		return true
	}
	return slices.ContainsFunc(s.listedHosts(), func(listed string) bool { return hostName(listed) == host })
}

// isOwnName reports whether host is one of names, or its first label in a private domain or a search domain.
func isOwnName(host string, names []string, searchDomains func() []string) bool {
	label, domain, _ := strings.Cut(host, ".")
	for _, name := range names {
		name = hostName(name)
		ownLabel, _, _ := strings.Cut(name, ".")
		switch {
		case name == "":
		case host == name, host == ownLabel, host == name+".local":
			return true
		case label == ownLabel && (slices.Contains(privateDomains, domain) || slices.Contains(searchDomains(), domain)):
			return true
		}
	}
	return false
}

// searchDomains returns the resolver's present search list, which DHCP or a VPN may change at any time.
func (s *Server) searchDomains() []string {
	resolver, err := dns.ClientConfigFromFile(resolverFile)
	if err != nil {
		s.Log.Debug("search domains not read", "err", err)
		return nil
	}
	var domains []string
	for _, domain := range resolver.Search {
		domains = append(domains, hostName(domain))
	}
	return domains
}

// listedHosts returns the HOST or HOST:PORT values from the configuration file and from Access.
func (s *Server) listedHosts() []string {
	stored, err := s.stored()
	if err != nil {
		s.Log.Warn("host names of the web UI not read", "err", err)
	}
	return append(s.Settings.hosts(), stored.Hosts...)
}

func (s *Server) changeHosts(*http.Request) (*form.Form, error) {
	stored, err := s.stored()
	if err != nil {
		return nil, err
	}
	var hosts []string
	return &form.Form{
		Title: "Change the names of the web UI", Button: "Save names", Edits: true,
		Intro: []phrase.Text{"IP addresses always work, and so does this appliance's own name in the local network."},
		Fields: []*form.Field{{
			Name: "hosts", Label: "Other names", Kind: form.LinesField, Value: strings.Join(stored.Hosts, "\n"), Read: form.Into(&hosts, parseHosts),
			Help: "One per line, such as nas.example.org. For a reverse proxy, add its port unless that is 80 or 443.",
		}},
		Submit: func(context.Context) (form.Outcome, error) {
			return form.Done("Saved the names."), s.change(func(p *state.Page) { p.Hosts = hosts })
		},
	}, nil
}

// hostPattern matches HOST or HOST:PORT, also as copied from the address bar of a browser.
var hostPattern = regexp.MustCompile(`^(?:https?://)?([a-z0-9_-]+(?:\.[a-z0-9_-]+)*\.?(?::\d{1,5})?)(?:/.*)?$`)

func parseHosts(_, text string) ([]string, error) {
	words := form.SplitWords(strings.ToLower(text))
	if len(words) > maxHosts {
		return nil, problem.Usage("give at most %d names.", maxHosts)
	}
	var hosts []string
	for _, word := range words {
		if len(word) > maxHostLength {
			return nil, problem.Usage("a name can have at most %d characters.", maxHostLength)
		}
		match := hostPattern.FindStringSubmatch(word)
		if match == nil {
			return nil, problem.Usage("%q is not a host name such as nas.example.org.", word)
		}
		if !slices.Contains(hosts, match[1]) {
			hosts = append(hosts, match[1])
		}
	}
	return hosts, nil
}
