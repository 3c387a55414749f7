package alert

import (
	"context"
	"errors"
	"net/url"
	"strconv"
	"strings"

	"github.com/wneessen/go-mail"
)

var errServerURL = errors.New("alerts.server must have the form smtp://[USER[:PASSWORD]@]HOST[:PORT]")

// mailServer is the parsed form of Config.Server and Config.Password.
type mailServer struct {
	host           string
	port           uint16
	login          bool
	user, password string
}

// mailServer parses the server settings. Its errors quote no part of them.
func (c Config) mailServer() (mailServer, error) {
	s := mailServer{port: mail.DefaultPort}
	_, address, _ := strings.Cut(c.Server, "//")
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

// newMail returns an empty mail from and to the configured address.
func (c Config) newMail() (*mail.Msg, error) {
	message := mail.NewMsg()
	if message.From(c.Mail) != nil || message.To(c.Mail) != nil {
		return nil, errors.New("alerts.mail must be a mail address")
	}
	return message, nil
}

func (c Config) mail(ctx context.Context, m Message) error {
	server, err := c.mailServer()
	if err != nil {
		return err
	}
	message, err := c.newMail()
	if err != nil {
		return err
	}
	message.Subject(m.Title())
	message.SetBodyString(mail.TypeTextPlain, m.Body())
	options := []mail.Option{
		mail.WithTLSPolicy(mail.TLSOpportunistic), mail.WithTimeout(sendTimeout), mail.WithPort(int(server.port)),
	}
	if server.login {
		options = append(options, mail.WithTLSPolicy(mail.TLSMandatory), mail.WithSMTPAuth(mail.SMTPAuthAutoDiscover),
			mail.WithUsername(server.user), mail.WithPassword(server.password))
	}
	client, err := mail.NewClient(server.host, options...)
	if err != nil {
		return err
	}
	return redact(client.DialAndSendWithContext(ctx, message), server.password)
}
