package web

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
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
	pair, err := tls.LoadX509KeyPair(c.Certificate, cmp.Or(c.Key, c.Certificate))
	if err != nil {
		return nil, fmt.Errorf("load web.certificate: %w", err)
	}
	return &pair, nil
}

func (c Settings) hosts() []string { return splitWords(c.Hosts) }

// hostName removes the port, IPv6 brackets and a final dot from host.
func hostName(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.TrimSuffix(strings.ToLower(strings.Trim(host, "[]")), ".")
}

// usesTLS reports whether the server speaks HTTPS on a listen address.
func (c Settings) usesTLS(address string) bool { return c.Certificate != "" || !isLocal(address) }

// announcedURL returns the URL that other appliances link to, or "" if l is nil. They replace an unspecified
// host with the address at which they reach this appliance.
func (c Settings) announcedURL(l net.Listener) string {
	if l == nil {
		return ""
	}
	at := l.Addr().String()
	if !c.usesTLS(at) {
		return "http://" + at + c.BasePath + "/"
	}
	if names := c.hosts(); len(names) > 0 && !isLocal(at) {
		_, port, _ := net.SplitHostPort(at)
		at = net.JoinHostPort(hostName(names[0]), port)
	}
	return "https://" + at + c.BasePath + "/"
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
