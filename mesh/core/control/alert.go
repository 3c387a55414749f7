package control

import "time"

// Alerts describes how problems reach the owner.
type Alerts struct {
	Channels []AlertChannel `json:"channels"`
	Snoozes  []Snooze       `json:"snoozes"`
}

// Where a channel is defined.
const (
	ChannelInFile = "file"  // under [alerts] in the configuration file
	ChannelAdded  = "added" // by alert.add
)

// AlertChannel is a destination for alerts. It omits the address, any part of which may be a secret.
type AlertChannel struct {
	Name    string `json:"name"`
	Kind    string `json:"kind"`              // such as mail or ntfy
	Origin  string `json:"origin"`            // ChannelInFile or ChannelAdded
	Problem string `json:"problem,omitempty"` // why it does not work

	TestedAt time.Time `json:"tested_at,omitzero"` // of the last test, if the channel accepted its message
	Report   string    `json:"report,omitempty"`   // ReportDaily or ReportWeekly; empty if it gets none
}

// AddAlertChannel adds a channel. Mail needs To and Server; every other kind needs URL.
type AddAlertChannel struct {
	Kind     string `json:"kind"`
	Name     string `json:"name,omitempty"` // default: the kind and a number
	URL      string `json:"url,omitempty"`
	To       string `json:"to,omitempty"`     // addresses, separated by commas
	Server   string `json:"server,omitempty"` // smtp[s]://[USER@]HOST[:PORT]
	Password string `json:"password,omitempty"`
	From     string `json:"from,omitempty"`
	Report   string `json:"report,omitempty"` // as in SetAlertReport; empty keeps that of an existing channel
	Dry
}

// How often a channel gets a report.
const (
	ReportDaily  = "daily"
	ReportWeekly = "weekly"
	ReportOff    = "off"
)

// SetAlertReport changes how often a channel gets a report.
type SetAlertReport struct {
	Name   string `json:"name"`
	Report string `json:"report"` // ReportDaily, ReportWeekly or ReportOff
	Dry
}

// RemoveAlertChannel removes a channel that AddAlertChannel added.
type RemoveAlertChannel struct {
	Name string `json:"name"`
	Dry
}

// AlertChannelChange is the result of adding, changing or removing a channel.
type AlertChannelChange struct {
	Channel   AlertChannel `json:"channel"`
	Unchanged bool         `json:"unchanged,omitempty"` // a channel with these settings already exists
	Plan      *Plan        `json:"plan,omitempty"`

	Others []Part[AlertChannelChange] `json:"others,omitempty"`
}

// Snooze silences the alerts about one appliance or share, or all alerts if it names neither.
type Snooze struct {
	Appliance string    `json:"appliance,omitempty"`
	Share     string    `json:"share,omitempty"`
	Until     time.Time `json:"until"`
}

// Subject describes the alerts that s silences, such as "alerts about nas-b".
func (s Snooze) Subject() string {
	switch {
	case s.Appliance != "":
		return "alerts about " + s.Appliance
	case s.Share != "":
		return "alerts about the share " + s.Share
	}
	return "all alerts"
}

// SnoozeAlerts starts or replaces a snooze. With End, it ends the snooze for Appliance or Share, or every
// snooze if it names neither.
type SnoozeAlerts struct {
	Seconds   int64  `json:"seconds,omitempty"`
	Appliance string `json:"appliance,omitempty"`
	Share     string `json:"share,omitempty"`
	End       bool   `json:"end,omitempty"`
	Dry
}

// SnoozeChange lists the snoozes that a request started or ended.
type SnoozeChange struct {
	Snoozes []Snooze `json:"snoozes"`
	Plan    *Plan    `json:"plan,omitempty"`

	Others []Part[SnoozeChange] `json:"others,omitempty"`
}
