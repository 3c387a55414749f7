package alert

import (
	"crypto/tls"
	"errors"
	"net/url"
	"strconv"
	"strings"

	"github.com/wneessen/go-mail"
)

var errServerURL = errors.New("alerts.server must have the form smtp[s]://[USER[:PASSWORD]@]HOST[:PORT]")

// mailServer is the parsed form of Config.Server and Config.Password.
type mailServer struct {
	host           string
	port           uint16
	implicitTLS    bool // TLS starts with the connection, not with STARTTLS
	login          bool
	user, password string
}

// mailServer parses the server settings. Its errors quote no part of them.
func (c Config) mailServer() (mailServer, error) {
	s := mailServer{port: mail.DefaultPort}
	scheme, address, hasScheme := strings.Cut(strings.TrimSpace(c.Server), "//")
	if !hasScheme {
		scheme, address = "", scheme
	}
	isSMTPS := strings.EqualFold(scheme, "smtps:")
	if isSMTPS {
		s.port = mail.DefaultPortSSL
	}
	// Split at the last @ first: url.Parse would end the host at a / ? or # inside the password.
	if at := strings.LastIndex(address, "@"); at >= 0 {
		user, password, _ := strings.Cut(address[:at], ":")
		s.login, s.user, s.password = true, decodeCredential(user), decodeCredential(password)
		address = address[at+1:]
	}
	u, err := url.Parse("//" + address)
	if err != nil || u.Hostname() == "" {
		return mailServer{}, errServerURL
	}
	s.host = u.Hostname()
	if u.Port() != "" {
		port, err := strconv.ParseUint(u.Port(), 10, 16)
		if err != nil || port == 0 {
			return mailServer{}, errServerURL
		}
		s.port = uint16(port)
	}
	isSTARTTLSPort := s.port == mail.DefaultPort || s.port == mail.DefaultPortTLS
	s.implicitTLS = s.port == mail.DefaultPortSSL || isSMTPS && !isSTARTTLSPort
	switch {
	case c.Password == "":
	case s.user == "":
		return mailServer{}, errors.New("alerts.password needs a user in alerts.server: smtp://USER@HOST:587")
	case s.password != "":
		return mailServer{}, errors.New("alerts.password and a password in alerts.server exclude each other")
	default:
		s.password = c.Password
	}
	return s, nil
}

// decodeCredential undoes percent-encoding. Text that is not valid in a URL is taken literally.
func decodeCredential(text string) string {
	u, err := url.Parse("//:" + text + "@host")
	if err != nil || strings.ContainsAny(text, "/?#") {
		return text
	}
	decoded, _ := u.User.Password()
	return decoded
}

// client returns a mail client for s. It modifies config, and uses login if s has a user.
func (s mailServer) client(config *tls.Config, login *mailLogin) (*mail.Client, error) {
	config.ServerName = s.host
	options := []mail.Option{mail.WithTimeout(sendTimeout), mail.WithPort(int(s.port)), mail.WithTLSConfig(config)}
	switch {
	case s.implicitTLS:
		options = append(options, mail.WithSSL())
	case s.login:
		options = append(options, mail.WithTLSPolicy(mail.TLSMandatory))
	default:
		// Relays often have self-signed certificates. Verification would protect nothing here, because a
		// server that does not offer STARTTLS gets the mail in plain text.
		config.InsecureSkipVerify = true
		options = append(options, mail.WithTLSPolicy(mail.TLSOpportunistic))
	}
	if s.login {
		options = append(options, mail.WithSMTPAuthCustom(login))
	}
	return mail.NewClient(s.host, options...)
}
