package alert

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"

	"btrmesh/internal/textfile"
	"btrmesh/mesh/core/plan"
)

// Config selects how alerts are delivered. The zero Config sends none.
type Config struct {
	Command   string      // program that receives each message on its standard input
	Webhook   string      // URL that receives each message as JSON
	Mail      string      // recipients, separated by commas
	Server    string      // mail server: smtp[s]://[USER[:PASSWORD]@]HOST[:PORT]
	Heartbeat string      // URL that is requested regularly while no condition fails probes
	Quiet     plan.Window // hours in which only critical and urgent alerts are sent
	Password  string      // for the user in Server; taken literally
	From      string      // sender of mail; if empty, the first recipient or else the user in Server
	CA        string      // PEM file with certificates to trust in addition to the system's

	// URLs that receive each message in the format of that service.
	Ntfy, Gotify, Slack, Discord, Telegram, Teams string
}

// Check returns an error for the first setting that cannot work. It contacts no server and quotes no secret.
func (c Config) Check() error {
	for _, ch := range append(c.channels(), c.heartbeats()...) {
		if err := ch.check(); err != nil {
			return err
		}
	}
	_, err := c.tlsConfig()
	return err
}

// HasSecrets reports whether c may contain a password or a secret URL.
func (c Config) HasSecrets() bool {
	return c.Server != "" || c.Heartbeat != "" || len(c.serviceChannels()) > 0
}

// tlsConfig returns a new client configuration that also trusts the certificates in c.CA.
func (c Config) tlsConfig() (*tls.Config, error) {
	if c.CA == "" {
		return new(tls.Config), nil
	}
	content, err := os.ReadFile(c.CA)
	if err != nil {
		return nil, fmt.Errorf("alerts.ca cannot be read: %w", err)
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		return nil, fmt.Errorf("load system certificates: %w", err)
	}
	if !roots.AppendCertsFromPEM([]byte(textfile.Decode(content))) {
		return nil, errors.New("alerts.ca contains no certificate in PEM format")
	}
	return &tls.Config{RootCAs: roots}, nil
}
