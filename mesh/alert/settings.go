package alert

import (
	"fmt"
	"slices"
	"strings"

	"btrmesh/state"
)

// settings are the channels of the configuration file together with those that were added by a command.
type settings struct {
	file   Config
	added  []state.AlertChannel
	unread error // why added may be incomplete
}

// settings returns the current settings.
func (t *Teller) settings() settings {
	s := settings{file: t.Config}
	if t.Current != nil {
		s.file = t.Current()
	}
	if t.Store == nil {
		return s
	}
	added, err := state.Read(t.Store, (*state.Tx).AlertChannels)
	s.added = t.status.rememberAdded(added, err)
	if err != nil {
		s.unread = fmt.Errorf("read channels: %w", err)
	}
	return s
}

func (s settings) equal(other settings) bool {
	return s.file == other.file && slices.Equal(s.added, other.added)
}

// byChannel returns the settings that concern each channel, by its name.
func (s settings) byChannel() map[string]Config {
	configs := map[string]Config{}
	for _, ch := range slices.Concat(s.channels(), s.heartbeats()) {
		config := s.file.only(ch.kind)
		if i := slices.IndexFunc(s.added, func(c state.AlertChannel) bool { return c.Name == ch.added }); i >= 0 {
			config = configOf(s.added[i], s.file.CA)
		}
		configs[ch.name] = config
	}
	return configs
}

// only returns c without the other kinds of channel.
func (c Config) only(kind string) Config {
	if kind == commandChannel {
		return Config{Command: c.Command}
	}
	channel := state.AlertChannel{Kind: kind, Mail: c.Mail, Server: c.Server, Password: c.Password, From: c.From}
	if url := c.urlOf(kind); url != nil {
		channel.URL = *url
	}
	return configOf(channel, c.CA)
}

// configOf returns a configuration with only the added channel c. It trusts the certificates in the file ca.
// A kind that this release does not know gives no channel.
func configOf(c state.AlertChannel, ca string) Config {
	config := Config{CA: ca}
	if c.Kind == mailChannel {
		config.Mail = c.Mail
		config.Server = c.Server
		config.Password = c.Password
		config.From = c.From
	} else if url := config.urlOf(c.Kind); url != nil {
		*url = c.URL
	}
	return config
}

// urlOf returns the field for a kind of channel that consists of a URL, or nil.
func (c *Config) urlOf(kind string) *string {
	return map[string]*string{
		"ntfy": &c.Ntfy, "gotify": &c.Gotify, "telegram": &c.Telegram, "slack": &c.Slack, "discord": &c.Discord, "teams": &c.Teams,
		webhookChannel: &c.Webhook, HeartbeatChannel: &c.Heartbeat,
	}[kind]
}

// collect returns the channels that list finds in the file and in each added channel.
func (s settings) collect(list func(Config) []channel) []channel {
	all := list(s.file)
	for _, added := range s.added {
		for _, ch := range list(configOf(added, s.file.CA)) {
			ch.name = added.Name + strings.TrimPrefix(ch.name, ch.kind) // keeps the number of a recipient
			ch.added = added.Name
			all = append(all, ch)
		}
	}
	return all
}

// channels returns the channels that receive messages.
func (s settings) channels() []channel { return s.collect(Config.channels) }

func (s settings) heartbeats() []channel { return s.collect(Config.heartbeats) }

// channelNames returns the sorted names of the channels that receive messages.
func (s settings) channelNames() []string {
	var names []string
	for _, ch := range s.channels() {
		names = append(names, ch.name)
	}
	slices.Sort(names)
	return names
}

// check returns an error for the first setting that cannot work.
func (s settings) check() error {
	for _, added := range s.added {
		if err := checkAdded(added); err != nil {
			return fmt.Errorf("%s: %w", added.Name, err)
		}
	}
	return s.file.Check()
}
