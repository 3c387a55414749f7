package alert

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	netmail "net/mail"
	"strings"

	"github.com/wneessen/go-mail"
)

// mailChannels returns one channel per recipient, so that a rejected address does not affect the others.
func (c Config) mailChannels() []channel {
	if c.Mail == "" {
		return nil
	}
	recipients, err := parseRecipients(c.Mail)
	if err != nil {
		return []channel{{name: mailChannel, kind: mailChannel, check: func() error { return err }}}
	}
	from := cmp.Or(c.From, recipients[0].String())
	var channels []channel
	for i, to := range recipients {
		name := mailChannel
		if len(recipients) > 1 {
			name = fmt.Sprintf("mail to recipient %d", i+1)
		}
		send := func(ctx context.Context, m Message) error { return c.mail(ctx, from, to.String(), m) }
		destination := []string{from, to.String(), c.Server, c.Password}
		channels = append(channels, channel{name: name, kind: mailChannel, check: c.checkMail, send: send, destination: destination})
	}
	return channels
}

// parseRecipients parses one or more addresses, separated by commas or semicolons.
func parseRecipients(text string) ([]*netmail.Address, error) {
	list, err := netmail.ParseAddressList(text)
	if err != nil {
		list, err = netmail.ParseAddressList(strings.ReplaceAll(text, ";", ","))
	}
	if err != nil || len(list) == 0 {
		return nil, errors.New("alerts.mail must be a mail address or a list of them")
	}
	return list, nil
}

func isAddress(text string) bool {
	_, err := netmail.ParseAddress(text)
	return err == nil
}

func (c Config) checkMail() error {
	if c.From != "" && !isAddress(c.From) {
		return errors.New("alerts.from must be a mail address")
	}
	_, err := c.mailServer()
	return err
}

func (c Config) mail(ctx context.Context, from, to string, m Message) error {
	server, err := c.mailServer()
	if err != nil {
		return err
	}
	password, challenge := server.passwordLogin(), server.challengeLogin()
	err = c.mailWith(ctx, server, password, from, to, m)
	if password.mayRetryWith(challenge, err) { // only once, because servers lock out after a few failures
		err = c.mailWith(ctx, server, challenge, from, to, m)
	}
	return redact(err, server.password)
}

func (c Config) mailWith(ctx context.Context, server mailServer, login *mailLogin, from, to string, m Message) error {
	config, err := c.tlsConfig()
	if err != nil {
		return err
	}
	client, err := server.client(config, login)
	if err != nil {
		return err
	}
	err = submit(ctx, client, from, to, m)
	// Many providers accept only the account as the sender. Others have accounts that cannot be senders.
	if isRejection(err) && c.From == "" && isAddress(server.user) {
		return submit(ctx, client, server.user, to, m)
	}
	return err
}

// isRejection reports whether a server refused a mail permanently.
func isRejection(err error) bool {
	const firstPermanentCode = 500
	failure, ok := errors.AsType[*mail.SendError](err)
	return ok && failure.ErrorCode() >= firstPermanentCode
}

func submit(ctx context.Context, client *mail.Client, from, to string, m Message) error {
	message := mail.NewMsg()
	if err := errors.Join(message.From(from), message.To(to)); err != nil {
		return err
	}
	message.Subject(m.mailSubject())
	message.SetBodyString(mail.TypeTextPlain, m.withoutStaleAdvice().Body())
	err := client.DialAndSendWithContext(ctx, message)
	if message.IsDelivered() {
		return nil // an error while disconnecting must not cause a duplicate
	}
	return err
}
