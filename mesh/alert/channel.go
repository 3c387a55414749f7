package alert

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// sendTimeout limits one delivery on one channel.
const sendTimeout = 30 * time.Second

// Kinds of channel that are treated specially.
const (
	commandChannel   = "command"
	webhookChannel   = "webhook"
	mailChannel      = "mail"
	HeartbeatChannel = "heartbeat"
)

// channel is one destination for alerts.
type channel struct {
	name  string                               // unique on an appliance
	kind  string                               // its key in the configuration file
	added string                               // the name under which it was added; empty for a channel of the file
	check func() error                         // validates the settings without sending
	send  func(context.Context, Message) error // requires that check succeeded

	destination []string // the settings that decide where a message goes; may be secret
}

func (c Config) channels() []channel {
	var all []channel
	if c.Command != "" {
		all = append(all, channel{name: commandChannel, kind: commandChannel, check: c.checkCommand, send: c.command, destination: []string{c.Command}})
	}
	return slices.Concat(all, c.serviceChannels(), c.mailChannels())
}

// isReadByPeople reports whether the channel may receive summaries. A program needs one message per
// cause, so that it can match each resolution to its alert.
func (ch channel) isReadByPeople() bool {
	return ch.kind != commandChannel && ch.kind != webhookChannel
}

func (ch channel) deliver(ctx context.Context, m Message) error {
	if err := ch.check(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	return ch.send(ctx, m.plain())
}

// outcomes holds the result of a delivery by channel name. A nil error means success.
type outcomes map[string]error

// broadcast delivers m on all channels at once, so that a hung server does not hold up the others.
func broadcast(ctx context.Context, channels []channel, m Message) outcomes {
	errs := make([]error, len(channels))
	var sending sync.WaitGroup
	for i, ch := range channels {
		sending.Go(func() { errs[i] = ch.deliver(ctx, m) })
	}
	sending.Wait()
	result := outcomes{}
	for i, ch := range channels {
		result[ch.name] = errs[i]
	}
	return result
}

// delivered returns the sorted names of the channels that succeeded.
func (o outcomes) delivered() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(o)), func(name string) bool { return o[name] != nil })
}

// err describes all failures in one line. It returns nil if there are none.
func (o outcomes) err() error {
	var failures []string
	for name, err := range o {
		if err != nil {
			failures = append(failures, name+": "+oneLine(err))
		}
	}
	if len(failures) == 0 {
		return nil
	}
	slices.Sort(failures)
	return errors.New(strings.Join(failures, "; "))
}

func oneLine(err error) string { return plainLine(err.Error()) }

func (c Config) checkCommand() error {
	if _, err := exec.LookPath(c.Command); err != nil {
		return errors.New("alerts.command must be the path of an executable file, without arguments")
	}
	return nil
}

func (c Config) command(ctx context.Context, m Message) error {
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
