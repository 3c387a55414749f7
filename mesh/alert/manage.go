package alert

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"btrmesh/internal/hint"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/warncode"
	"btrmesh/state"
)

// Limits of the added channels.
const (
	maxAdded        = 32
	maxSettingBytes = 2048
	maxNameBytes    = 32
)

// Kinds lists the kinds of channel that can be added without the configuration file. None of them starts a
// program or reads a local file.
func Kinds() []string {
	return []string{"ntfy", mailChannel, "telegram", "gotify", "slack", "discord", "teams", webhookChannel, HeartbeatChannel}
}

// NeedsPassword reports whether the address of a mail server names a user but no password.
func NeedsPassword(server string) bool {
	s, err := Config{Server: server}.mailServer()
	return err == nil && s.user != "" && s.password == ""
}

// HasPassword reports whether the address of a mail server contains a password, even if it is malformed.
func HasPassword(server string) bool {
	if _, address, hasScheme := strings.Cut(server, "//"); hasScheme {
		server = address
	}
	return strings.Contains(server[:max(0, strings.LastIndex(server, "@"))], ":")
}

// Channels lists the channels of the configuration file, then the added ones.
func (t *Teller) Channels() ([]control.AlertChannel, error) {
	s := t.settings()
	failures := t.channelFailures(s)
	list := []control.AlertChannel{}
	for _, ch := range slices.Concat(s.file.channels(), s.file.heartbeats()) {
		failure := failures[ch.name]
		if err := ch.check(); err != nil {
			failure = err
		}
		list = append(list, describe(ch.name, ch.kind, control.ChannelInFile, failure))
	}
	all := slices.Concat(s.channels(), s.heartbeats())
	for _, added := range s.added {
		failure := checkAdded(added)
		for _, ch := range all {
			if ch.added == added.Name && failure == nil {
				failure = failures[ch.name]
			}
		}
		list = append(list, describe(added.Name, added.Kind, control.ChannelAdded, failure))
	}
	tested, err := t.testTimes(all)
	reports, reportsErr := t.reports()
	for i := range list {
		list[i].TestedAt = tested[list[i].Name]
		list[i].Report = periodOf(reports, list[i].Name)
	}
	return list, cmp.Or(s.unread, err, reportsErr)
}

func describe(name, kind, origin string, failure error) control.AlertChannel {
	shown := control.AlertChannel{Name: name, Kind: kind, Origin: origin}
	if failure != nil {
		shown.Problem = oneLine(failure)
	}
	return shown
}

// Unheard returns a notice if no channel receives messages, and otherwise nil.
func (t *Teller) Unheard() *control.Condition {
	if len(t.settings().channels()) > 0 {
		return nil
	}
	return &control.Condition{
		Code: warncode.AlertNoChannel, Level: control.Note, Text: "no alert channel is set up, so nobody is told about problems.",
		Hints: hint.List{hint.AlertAdd.For("ntfy"), hint.AlertAdd.Help().Intro("for mail and other services")},
	}
}

// Add stores a channel without contacting it. If one with the same settings exists, it returns that one, and
// false unless its reports change. Its errors quote no part of req, because a secret may have been typed in the wrong place.
func (t *Teller) Add(req control.AddAlertChannel) (added control.AlertChannel, isNew bool, err error) {
	c := state.AlertChannel{
		Version: state.AlertChannelVersion, Name: req.Name, Kind: strings.ToLower(strings.TrimSpace(req.Kind)),
		URL: strings.TrimSpace(req.URL), Mail: strings.TrimSpace(req.To), Server: strings.TrimSpace(req.Server),
		Password: req.Password, From: strings.TrimSpace(req.From),
	}
	if err := CheckKind(c.Kind); err != nil {
		return added, false, err
	}
	if err := checkName(c.Name); err != nil {
		return added, false, err
	}
	if err := checkAdded(c); err != nil {
		return added, false, problem.Usage("%v.", err).Hint(hint.AlertAdd.Help())
	}
	if err := CheckReport(c.Kind, cmp.Or(req.Report, control.ReportOff)); err != nil {
		return added, false, err
	}
	err = t.Store.Change(req.DryRun, func(tx *state.Tx) error {
		existing, err := tx.AlertChannels()
		if err != nil {
			return fmt.Errorf("read channels: %w", err)
		}
		c.Name, isNew, err = nameAmong(existing, c)
		if err != nil {
			return err
		}
		added = describe(c.Name, c.Kind, control.ChannelAdded, nil)
		if isNew {
			if err := tx.PutAlertChannel(c); err != nil {
				return err
			}
		}
		if req.Report == "" {
			return nil
		}
		hasChanged, err := t.subscribe(tx, &added, req.Report)
		isNew = isNew || hasChanged
		return err
	})
	return added, isNew, err
}

// nameAmong returns the name under which c is stored, and whether it is a new channel.
func nameAmong(existing []state.AlertChannel, c state.AlertChannel) (name string, isNew bool, err error) {
	taken := map[string]bool{}
	for _, other := range existing {
		taken[other.Name] = true
		renamed := c
		renamed.Name = other.Name
		if renamed == other {
			return other.Name, false, nil
		}
	}
	if taken[c.Name] {
		return "", false, problem.Usage("another channel has that name.").Blame(problem.InputName).Hint(hint.AlertList)
	}
	if len(existing) >= maxAdded {
		return "", false, problem.Usage("at most %d channels can be added.", maxAdded).Hint(hint.AlertList)
	}
	name = c.Name
	for number := 1; name == "" || taken[name]; number++ {
		name = fmt.Sprintf("%s-%d", c.Kind, number)
	}
	return name, true, nil
}

func (t *Teller) channelNamed(name string) (control.AlertChannel, error) {
	channels, err := t.Channels()
	if err != nil {
		return control.AlertChannel{}, err
	}
	i := slices.IndexFunc(channels, func(c control.AlertChannel) bool { return c.Name == name })
	if i < 0 {
		return control.AlertChannel{}, problem.Fail(problem.CodeChannelNotFound)
	}
	return channels[i], nil
}

// Remove deletes an added channel and returns it.
func (t *Teller) Remove(req control.RemoveAlertChannel) (control.AlertChannel, error) {
	c, err := t.channelNamed(req.Name)
	if err != nil {
		return c, err
	}
	if c.Origin == control.ChannelInFile {
		return c, problem.Usage("%s is set in the configuration file.", c.Name).
			Hint(hint.ReloadDaemon.Introf("delete alerts.%s there, then", c.Kind))
	}
	return c, t.Store.Change(req.DryRun, func(tx *state.Tx) error {
		if err := forgetTest(tx, c.Name); err != nil {
			return err
		}
		if _, err := t.subscribe(tx, new(c), control.ReportOff); err != nil {
			return err
		}
		return tx.DeleteAlertChannel(c.Name)
	})
}

// CheckKind returns an error unless a channel of that kind can be added.
func CheckKind(kind string) error {
	switch {
	case kind == commandChannel:
		return problem.Usage("a command channel can be set only in the configuration file, because it runs a program as root.").
			Hint(hint.ReloadDaemon.Intro("set alerts.command there, then"))
	case !slices.Contains(Kinds(), kind):
		return problem.Usage("the kind of channel must be one of %s.", strings.Join(Kinds(), ", ")).Hint(hint.AlertAdd.Help())
	}
	return nil
}

// checkName accepts the empty name, which selects the default.
func checkName(name string) error {
	switch {
	case name == "":
		return nil
	case len(name) > maxNameBytes, state.CheckTask(name) != nil, strings.HasPrefix(name, "-"):
		return problem.Usage("a channel's name has up to %d characters from A-Z a-z 0-9 _ . - and does not start with -.", maxNameBytes).
			Blame(problem.InputName)
	case name == commandChannel, slices.Contains(Kinds(), name):
		return problem.Usage("the name %s is reserved for the channel in the configuration file.", name).Blame(problem.InputName)
	}
	return nil
}

// checkAdded returns an error if c cannot work. Unlike Config.Check, it names no key of the configuration file.
func checkAdded(c state.AlertChannel) error {
	switch {
	case c.Version > state.AlertChannelVersion, !slices.Contains(Kinds(), c.Kind):
		return errors.New("a later release added this channel")
	case max(len(c.URL), len(c.Mail), len(c.Server), len(c.Password), len(c.From)) > maxSettingBytes:
		return fmt.Errorf("a setting of a channel has at most %d bytes", maxSettingBytes)
	case c.Kind == mailChannel:
		return checkAddedMail(c)
	case c.Mail != "" || c.Server != "" || c.Password != "" || c.From != "":
		return errors.New("only a mail channel has recipients, a server, a password and a sender")
	}
	u, err := parseURL(c.Kind, c.URL)
	if err != nil || strings.ContainsAny(c.URL, " \t") {
		return errors.New("the URL must start with http:// or https:// and have its special characters percent-encoded")
	}
	for _, s := range configOf(c, "").services() {
		if s.name == c.Kind && s.valid != nil && !s.valid(u) {
			return fmt.Errorf("the URL for %s must have the form %s", s.name, s.form)
		}
	}
	return nil
}

func checkAddedMail(c state.AlertChannel) error {
	if c.URL != "" {
		return errors.New("a mail channel has recipients and a server instead of a URL")
	}
	if _, err := parseRecipients(c.Mail); err != nil {
		return errors.New("the recipients must be mail addresses, separated by commas")
	}
	if c.From != "" && !isAddress(c.From) {
		return errors.New("the sender must be a mail address")
	}
	if _, err := (Config{Server: c.Server}).mailServer(); err != nil {
		return errors.New("the mail server must have the form smtp[s]://[USER@]HOST[:PORT]")
	}
	switch needed := NeedsPassword(c.Server); {
	case needed && c.Password == "":
		return errors.New("the user of the mail server needs a password")
	case !needed && c.Password != "":
		return errors.New("a password needs a mail server of the form smtp[s]://USER@HOST[:PORT]")
	}
	return nil
}
