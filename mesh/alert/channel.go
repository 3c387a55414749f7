package alert

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

// sendTimeout limits one delivery on one channel.
const sendTimeout = 30 * time.Second

// channel is a delivery method for alerts.
type channel struct {
	name string
	send func(context.Context, Message) error
}

func (c Config) channels() []channel {
	var all []channel
	if c.Command != "" {
		all = append(all, channel{"command", c.command})
	}
	if c.Webhook != "" {
		all = append(all, channel{"webhook", c.webhook})
	}
	if c.Mail != "" {
		all = append(all, channel{"mail", c.mail})
	}
	return all
}

func (c Config) command(ctx context.Context, m Message) error {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, c.Command)
	cmd.Stdin = strings.NewReader(m.Body())
	cmd.Env = []string{
		"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "BTRMESH_CODE=" + m.Code, "BTRMESH_LEVEL=" + m.Level,
		"BTRMESH_OVER=" + strconv.FormatBool(m.Over),
	}
	cmd.WaitDelay = time.Second
	output, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %.200s", err, output)
	}
	return nil
}

// Check returns an error for the first setting that cannot work. It contacts no server and quotes no value.
func (c Config) Check() error {
	if c.Mail != "" {
		if _, err := c.mailServer(); err != nil {
			return err
		}
		if _, err := c.newMail(); err != nil {
			return err
		}
	}
	for _, e := range []endpoint{c.webhookEndpoint(), c.heartbeatEndpoint()} {
		if err := e.check(); err != nil && e.url != "" {
			return err
		}
	}
	return nil
}

// redact returns the text of err without the secrets, which a server may have repeated in its reply.
// The result does not wrap err, so callers cannot recover them.
func redact(err error, secrets ...string) error {
	if err == nil {
		return nil
	}
	var pairs []string
	for _, secret := range secrets {
		if secret != "" {
			quoted := strconv.Quote(secret)
			pairs = append(pairs, secret, "***", quoted[1:len(quoted)-1], "***")
		}
	}
	return errors.New(strings.NewReplacer(pairs...).Replace(err.Error()))
}
