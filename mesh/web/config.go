package web

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"strings"
	"sync/atomic"

	"btrmesh/internal/textfile"
	"btrmesh/mesh/web/form"
)

// Settings is the [web] table of the configuration file. The zero value selects the defaults.
type Settings struct {
	Listen      string // ADDR:PORT or "off"; overrides the address that SetListen stored
	Hosts       string // additional HOST or HOST:PORT values that browsers may use, lower case and comma-separated
	Certificate string // path of a PEM certificate chain that replaces the self-signed certificate
	Key         string // path of its private key; empty if the certificate file contains it
	BasePath    string // prefix of all URLs, such as /btrmesh, without a trailing slash
}

// Check returns an error if the configured certificate cannot be loaded.
func (c Settings) Check() error {
	if c.Certificate == "" {
		return nil
	}
	_, err := c.loadCertificate()
	return err
}

func (c Settings) loadCertificate() (*tls.Certificate, error) {
	chain, err := os.ReadFile(c.Certificate)
	if err != nil {
		return nil, fmt.Errorf("load web.certificate: %w", err)
	}
	key, err := os.ReadFile(cmp.Or(c.Key, c.Certificate))
	if err != nil {
		return nil, fmt.Errorf("load web.key: %w", err)
	}
	pair, err := tls.X509KeyPair([]byte(textfile.Decode(chain)), []byte(textfile.Decode(key)))
	if err != nil {
		return nil, fmt.Errorf("load web.certificate: %w", err)
	}
	return &pair, nil
}

func (c Settings) hosts() []string { return form.SplitWords(c.Hosts) }

// hostName removes the port, IPv6 brackets and a final dot from host.
func hostName(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.TrimSuffix(strings.ToLower(strings.Trim(host, "[]")), ".")
}

// usesTLS reports whether the server speaks HTTPS on a listen address.
func (c Settings) usesTLS(address string) bool { return c.Certificate != "" || !isLocal(address) }

// urlOf returns the URL of the web UI on a listen address. Unless a host name is configured, the URL has
// fallback in place of an unspecified host. An empty fallback leaves that host as it is.
func (c Settings) urlOf(at, fallback string) string {
	root := c.BasePath + "/"
	if !c.usesTLS(at) {
		return "http://" + at + root
	}
	host, port, _ := net.SplitHostPort(at)
	if names := c.hosts(); len(names) > 0 && !isLocal(at) {
		host = hostName(names[0])
	} else if net.ParseIP(host).IsUnspecified() {
		host = cmp.Or(fallback, host)
	}
	return "https://" + net.JoinHostPort(host, port) + root
}

// tlsConfig returns the TLS configuration. It reads a configured certificate for each handshake, so
// that a renewal needs no restart.
func (s *Server) tlsConfig() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"}}
	if s.Settings.Certificate == "" {
		config.Certificates = []tls.Certificate{s.Certificate}
		return config, nil
	}
	first, err := s.Settings.loadCertificate()
	if err != nil {
		return nil, err
	}
	var current atomic.Pointer[tls.Certificate]
	current.Store(first)
	config.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		if renewed, err := s.Settings.loadCertificate(); err != nil {
			s.Log.Warn("web UI keeps its previous certificate", "err", err)
		} else {
			current.Store(renewed)
		}
		return current.Load(), nil
	}
	return config, nil
}
