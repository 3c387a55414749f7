package main

import (
	"errors"
	"io/fs"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"btrmesh/internal/fail"
	"btrmesh/internal/hint"
	"btrmesh/internal/parse"
	"btrmesh/internal/problem"
	"btrmesh/internal/quantity"
	"btrmesh/internal/seq"
	"btrmesh/internal/textfile"
	"btrmesh/mesh/alert"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/input"
)

const (
	flagAlertAppliance textFlag = "appliance"
	flagAlertShare     textFlag = "share"
	flagMailServer     textFlag = "server"
	flagMailFrom       textFlag = "from"
	flagReportPeriod   textFlag = "report"
	flagReportNow      boolFlag = "report"
)

// maxSecretBytes limits the file that --file names.
const maxSecretBytes = 4 << 10

func alertCommand() command {
	return group("alert",
		commandDoc{summary: "Set up, test or snooze alerts"},
		leaf{
			name: "add", args: []string{"KIND", "[DESTINATION]"}, dry: true, takesSecret: true, run: runAlertAdd, reach: reachAll,
			flags: []cli.Flag{
				flagName.define("call the channel `NAME` (default: its kind and a number)"),
				flagFile.define("read the URL or the mail password from `FILE`"),
				flagMailServer.define("send mail through `URL`: smtp[s]://[USER@]HOST[:PORT]"),
				flagMailFrom.define("send mail as `ADDRESS` (default: the first recipient)"),
				flagReportPeriod.define("also send a summary of all places; `PERIOD` is daily or weekly"),
			},
			help: commandDoc{
				summary: "Add an alert channel",
				details: "KIND is ntfy, mail, telegram, gotify, slack, discord, teams, webhook or heartbeat. For mail, DESTINATION lists the " +
					"recipients, separated by commas. Otherwise it is a URL, such as https://ntfy.sh/TOPIC, https://HOST/message?token=TOKEN " +
					"for Gotify, or https://api.telegram.org/botTOKEN/sendMessage?chat_id=CHAT.\n\n" +
					"Leave out the URL to keep it out of the shell history. It is then read from --file or stdin, like the password " +
					"of a mail server's user. Neither is shown again. A command channel can be set only in the configuration file.",
				examples: []string{
					"sudo btrmesh alert add ntfy",
					"sudo btrmesh alert add slack --file slack-url.txt",
					"sudo btrmesh alert add mail me@example.org --server smtp://me@mail.example.org:587",
				},
			},
		},
		leaf{
			name: "list", run: runAlertList, reach: reachEach,
			help: commandDoc{
				summary:  "List alert channels and snoozes",
				examples: []string{"btrmesh alert list"},
			},
		},
		leaf{
			name: "remove", args: []string{"NAME"}, dry: true, run: runAlertRemove, reach: reachAll,
			help: commandDoc{
				summary:  "Remove an alert channel",
				details:  "A channel from the configuration file must be deleted there.",
				examples: []string{"sudo btrmesh alert remove ntfy-1"},
			},
		},
		leaf{
			name: "snooze", args: []string{"DURATION"}, dry: true, slow: true, run: runAlertSnooze, reach: reachAll,
			flags: []cli.Flag{
				flagAlertAppliance.define("only the alerts about `APPLIANCE`"),
				flagAlertShare.define("only the alerts about `SHARE`"),
			},
			help: commandDoc{
				summary: "Silence alerts for a while",
				details: "The status does not change, and problems that still last are sent when the snooze ends. " +
					"The DURATION off ends the snooze that the flags select, or else all snoozes.",
				examples: []string{"sudo btrmesh alert snooze 14d --appliance nas-b", "sudo btrmesh alert snooze off"},
			},
		},
		leaf{
			name: "report", args: []string{"NAME", "PERIOD"}, dry: true, run: runAlertReport, reach: reachAll,
			help: commandDoc{
				summary: "Send a daily or weekly summary to a channel",
				details: "PERIOD is daily, weekly or off. A report lists the open problems and each place's copies, free space and last check. " +
					"It is sent also when all is well.",
				examples: []string{"sudo btrmesh alert report ntfy-1 weekly"},
			},
		},
		leaf{
			name: "test", slow: true, run: runAlertTest, reach: reachEach,
			flags: []cli.Flag{flagReportNow.define("send a report instead, to the channels that get reports")},
			help: commandDoc{
				summary:  "Send a test alert through each configured channel",
				details:  "Also requests the heartbeat. Fails if any channel fails or none is configured.",
				examples: []string{"sudo btrmesh alert test", "sudo btrmesh alert test --report"},
			},
		})
}

func runAlertAdd(s *session) error {
	req := control.AddAlertChannel{
		Kind: parse.Normalize(s.arg(0)), Name: s.text(flagName), Server: s.text(flagMailServer), From: s.text(flagMailFrom), Dry: s.dry,
		Report: parse.Normalize(s.text(flagReportPeriod)),
	}
	err := alert.CheckKind(req.Kind)
	if err == nil && s.given(flagReportPeriod) { // before the secret is typed
		err = alert.CheckReport(req.Kind, req.Report)
	}
	if err != nil {
		return err
	}
	destination := s.arg(1)
	switch {
	case req.Kind == "mail":
		req.To = destination
		if s.given(flagFile) || alert.NeedsPassword(req.Server) {
			req.Password, err = s.secret("Password")
		}
	case destination == "" || destination == "-":
		req.URL, err = s.secret("URL")
	case s.given(flagFile):
		err = problem.Usage("give the URL as an argument or with --file, not both.")
	default:
		req.URL = destination
	}
	if err != nil {
		return err
	}
	return ask(s, control.RouteAlertAdd, req, func(c control.AlertChannelChange) []string {
		if c.Unchanged {
			return []string{"✓ the channel " + c.Channel.Name + " already has these settings."}
		}
		if c.Channel.Report != "" {
			return []string{"✓ " + reportLine(c.Channel) + " To see one now: " + hint.AlertTest.Switch("--report").String()}
		}
		return []string{"✓ added the channel " + c.Channel.Name + ". To try it: " + hint.AlertTest.String()}
	})
}

// secret reads one line from the file that --file names, or else from stdin. A terminal does not echo it.
func (s *session) secret(prompt string) (string, error) {
	path := s.text(flagFile)
	if path == "" || path == "-" {
		return s.hiddenInput(prompt)
	}
	content, err := readAtMost(path, maxSecretBytes+1)
	if failure, ok := errors.AsType[*fs.PathError](err); ok {
		err = failure.Err // the path may be a secret that was typed in the wrong place
	}
	if err != nil {
		return "", fail.Unreadable(problem.Usage("cannot read --file: %v.", err), err)
	}
	line := strings.TrimRight(textfile.Decode(content), "\r\n")
	if len(content) > maxSecretBytes || strings.ContainsAny(line, "\r\n") {
		return "", problem.Usage("--file must contain one line of at most %d bytes.", maxSecretBytes)
	}
	if err := parse.CheckDecoded(line); err != nil {
		return "", problem.Usage("--file %v.", err)
	}
	return line, nil
}

func runAlertList(s *session) error {
	a, err := call(s, control.RouteAlerts, control.None{})
	if err != nil {
		return err
	}
	channels := newTable([]string{"NAME", "KIND", "ORIGIN", "~PROBLEM"}, a.Value.Channels, func(c control.AlertChannel) row {
		return row{false, []cell{textCell(c.Name), textCell(c.Kind), textCell(c.Origin), textCell(c.Problem)}}
	})
	none := "No alert channel is set up. To add one: " + hint.AlertAdd.For("ntfy").String()
	reported := seq.Filter(a.Value.Channels, func(c control.AlertChannel) bool { return c.Report != "" })
	return s.list(a.Head, a.Raw, channels, none, append(each(a.Value.Snoozes, s.snoozeLine), each(reported, reportLine)...)...)
}

func reportLine(c control.AlertChannel) string {
	switch c.Report {
	case control.ReportDaily:
		return c.Name + " gets a report every day at 08:00."
	case control.ReportWeekly:
		return c.Name + " gets a report every Monday at 08:00."
	}
	return c.Name + " gets no reports."
}

func runAlertReport(s *session) error {
	req := control.SetAlertReport{Name: s.arg(0), Report: parse.Normalize(s.arg(1)), Dry: s.dry}
	return ask(s, control.RouteAlertReport, req, func(c control.AlertChannelChange) []string {
		return []string{"✓ " + reportLine(c.Channel)}
	})
}

func (s *session) snoozeLine(snooze control.Snooze) string {
	return snooze.Subject() + " are snoozed for " + quantity.Duration(snooze.Until.Sub(s.now).Round(time.Minute)) + "."
}

func runAlertRemove(s *session) error {
	req := control.RemoveAlertChannel{Name: s.arg(0), Dry: s.dry}
	return ask(s, control.RouteAlertRemove, req, func(c control.AlertChannelChange) []string {
		return []string{"✓ removed the channel " + c.Channel.Name + "."}
	})
}

func runAlertSnooze(s *session) error {
	req := control.SnoozeAlerts{Appliance: s.text(flagAlertAppliance), Share: s.text(flagAlertShare), Dry: s.dry}
	// An empty variable in a script must not silence everything.
	if s.given(flagAlertAppliance) && req.Appliance == "" || s.given(flagAlertShare) && req.Share == "" {
		return problem.Usage("--appliance and --share need a name.")
	}
	seconds, err := input.SecondsOrOff("DURATION", s.arg(0))
	if err != nil {
		return err
	}
	req.Seconds = seconds
	req.End = seconds == 0
	return ask(s, control.RouteAlertSnooze, req, func(c control.SnoozeChange) []string {
		if len(c.Snoozes) == 0 {
			if len(c.Others) > 0 {
				return []string{"No such snooze is active on this appliance."}
			}
			return []string{"No such snooze is active."}
		}
		return each(c.Snoozes, func(snooze control.Snooze) string {
			if req.End {
				return "✓ ended the snooze of " + snooze.Subject() + "."
			}
			return "✓ " + s.snoozeLine(snooze)
		})
	})
}

func runAlertTest(s *session) error {
	if s.has(flagReportNow) {
		return ask(s, control.RouteAlertTestReport, control.None{}, func(channels []string) []string {
			return []string{"✓ a report was sent by " + strings.Join(channels, ", ") + "."}
		})
	}
	return ask(s, control.RouteAlertTest, control.None{}, func(ways []string) []string {
		return []string{"✓ a test message was sent by " + strings.Join(ways, ", ") + "."}
	})
}
