package conf

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"time"

	"btrmesh/internal/parse"
	"btrmesh/mesh/core/plan"
)

// SetName normalises s like the key "name" and stores it.
func (c *Config) SetName(s string) error { return name{text{&c.Name}}.Set(s) }

// SetListen validates s like the key "listen" and stores it.
func (c *Config) SetListen(s string) error { return address{&c.Listen}.Set(s) }

// SetDiscover validates s like the key "discover" and stores it.
func (c *Config) SetDiscover(s string) error { return offSwitch{&c.NoDiscovery}.Set(s) }

type text struct{ to *string }

func (v text) String() string { return *v.to }

func (v text) Set(s string) error {
	*v.to = s
	return nil
}

// name is an appliance name. Like a host name, it is case-insensitive.
type name struct{ text }

func (v name) Set(s string) error { return v.text.Set(strings.ToLower(strings.TrimSpace(s))) }

type address struct{ to *string }

func (v address) String() string { return *v.to }

func (v address) Set(s string) error {
	s = strings.TrimSpace(s)
	if _, _, err := net.SplitHostPort(s); err != nil && s != "" {
		return fmt.Errorf("must be ADDR:PORT, such as :7945, not %q", s)
	}
	*v.to = s
	return nil
}

type port struct{ to *uint16 }

func (v port) String() string {
	if *v.to == 0 {
		return ""
	}
	return strconv.Itoa(int(*v.to))
}

func (v port) Set(s string) error {
	n, err := strconv.ParseUint(cmp.Or(strings.TrimSpace(s), "0"), 0, 16)
	if err != nil {
		return fmt.Errorf("must be a number from 1 to 65535, not %s", s)
	}
	*v.to = uint16(n)
	return nil
}

// timeLimit is a positive duration.
type timeLimit struct{ to *time.Duration }

func (v timeLimit) String() string {
	if *v.to == 0 {
		return ""
	}
	return v.to.String()
}

func (v timeLimit) Set(s string) error {
	if strings.TrimSpace(s) == "" {
		*v.to = 0
		return nil
	}
	d, err := parse.Duration(s)
	if err != nil || d <= 0 {
		return fmt.Errorf("must be a duration such as 90s or 10min, not %q", s)
	}
	*v.to = d
	return nil
}

// offSwitch is a switch that is on by default.
type offSwitch struct{ off *bool }

func (v offSwitch) String() string {
	if *v.off {
		return "off"
	}
	return "on"
}

func (v offSwitch) Set(s string) error {
	on, err := parse.Switch(cmp.Or(s, "on"))
	if err != nil {
		return fmt.Errorf("must be on or off, not %q", s)
	}
	*v.off = !on
	return nil
}

// choice is a boolean that is written as one of two words.
type choice struct {
	to                  *bool
	whenFalse, whenTrue string
}

func (v choice) String() string {
	if *v.to {
		return v.whenTrue
	}
	return v.whenFalse
}

func (v choice) Set(s string) error {
	s = strings.ToLower(strings.TrimSpace(s))
	if s != "" && s != v.whenFalse && s != v.whenTrue {
		return fmt.Errorf("must be %s or %s, not %q", v.whenFalse, v.whenTrue, s)
	}
	*v.to = s == v.whenTrue
	return nil
}

type level struct{ to *slog.Level }

func (v level) String() string { return strings.ToLower(v.to.String()) }

func (v level) Set(s string) error {
	word := strings.Replace(strings.ToLower(strings.TrimSpace(s)), "warning", "warn", 1)
	if v.to.UnmarshalText([]byte(cmp.Or(word, "info"))) != nil {
		return fmt.Errorf("must be debug, info, warn or error, not %q", s)
	}
	return nil
}

type window struct{ to *plan.Window }

func (v window) String() string {
	if v.to.Always() {
		return ""
	}
	return v.to.String()
}

func (v window) Set(s string) error {
	w, err := plan.ParseWindow(s)
	if err != nil && s != "" && !parse.IsOff(s) {
		return fmt.Errorf("must be a time range such as 22:00-07:00, not %q", s)
	}
	*v.to = w
	return nil
}
