package api

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/control"
	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

// notChecked is the warning for a check that could not be made. Such a check never passes.
func notChecked(subject, reason, hint string) control.Condition {
	return control.Condition{
		Level: control.Degraded, Text: fmt.Sprintf("cannot check %s: %s.", subject, reason), Hints: []string{hint},
	}
}

// lookForOthers asks each appliance for an answer.
func (a *API) lookForOthers(ctx context.Context, others []control.Appliance) []control.Condition {
	return ofEach(others, func(p control.Appliance) *control.Condition {
		_, err := a.Ping(ctx, control.ApplianceRequest{Appliance: p.Name})
		if err == nil {
			return nil
		}
		return &control.Condition{Level: control.Critical, Text: control.AsError(err).Msg, Hints: []string{
			"on " + p.Name + ": sudo btrmesh status",
			fmt.Sprintf("if a firewall runs there, on %s: sudo firewall-cmd --permanent --add-port=%d/udp && sudo firewall-cmd --reload", p.Name, a.Peers.Port),
		}}
	})
}

// ofEach looks at all appliances at once, and returns what is wrong in their order.
func ofEach(others []control.Appliance, look func(control.Appliance) *control.Condition) (list []control.Condition) {
	found := make([]*control.Condition, len(others))
	var all sync.WaitGroup
	for i, p := range others {
		all.Go(func() { found[i] = look(p) })
	}
	all.Wait()
	for _, c := range found {
		if c != nil {
			list = append(list, *c)
		}
	}
	return list
}

// Data that tells whether the way is open: enough for a lane to send large packets, and little
// beside the runs that go on.
const (
	trialTime = 2 * time.Second
	trialRate = 1 << 20 // bytes per second
	trialMost = 10 * time.Second
)

// lookForData sends some data to each appliance that answers. Small packets may get through where
// large ones, or many, are dropped: by a VPN with a smaller MTU, or by a firewall.
func (a *API) lookForData(ctx context.Context, others []control.Appliance) []control.Condition {
	ctx, cancel := context.WithTimeout(ctx, trialMost)
	defer cancel()
	return ofEach(others, func(p control.Appliance) *control.Condition {
		untested := func(reason string) *control.Condition {
			return new(notChecked("data transfer to "+p.Name, reason, "btrmesh ping "+p.Name+" --data"))
		}
		if p.State != control.Online {
			return untested("it is not online")
		}
		id, err := certs.ParseID(p.ID)
		if err != nil {
			return untested(err.Error())
		}
		if _, err := a.Net.Ping(ctx, id); err != nil {
			return untested("it does not answer")
		}
		kind, _ := a.Net.LanesTo(id)
		limit := transfer.NewLimit()
		limit.SetLimit(trialRate)
		_, err = a.Net.Measure(ctx, id, kind, trialTime, limit, a.Limits.Peer(id))
		if err == nil {
			return nil
		}
		if errors.Is(err, &wire.Refusal{Code: wire.Busy}) {
			return untested("it is busy")
		}
		return &control.Condition{
			Level: control.Critical, Text: fmt.Sprintf("%s answers, but data does not get there over %s: large packets may be dropped on the way.", p.Name, kind),
			Hints: []string{"btrmesh ping " + p.Name + " --data", "sudo btrmesh appliance lanes " + p.Name + " " + otherThan(kind).String()},
		}
	})
}

func otherThan(kind transfer.Kind) transfer.Kind {
	if kind == transfer.TCP {
		return transfer.QUIC
	}
	return transfer.TCP
}

// lookAtSupervision looks for what systemd tells a service (systemd.exec(5), sd_watchdog_enabled(3)).
func lookAtSupervision(*API, context.Context, []control.Appliance) []control.Condition {
	switch {
	case os.Getenv("INVOCATION_ID") == "":
		return []control.Condition{{
			Level: control.Degraded, Text: "systemd did not start btrmesh: after a crash or a reboot nobody may start it again.", Hints: []string{"sudo systemctl enable --now btrmesh"},
		}}
	case os.Getenv("WATCHDOG_USEC") == "":
		return []control.Condition{{
			Level: control.Degraded, Text: "systemd does not watch btrmesh: if it hangs, nobody starts it again.",
			Hints: []string{"btrmesh generate systemd | sudo tee /etc/systemd/system/btrmesh.service && sudo systemctl daemon-reload && sudo systemctl restart btrmesh"},
		}}
	}
	return nil
}

// buffer is what QUIC asks the kernel for, see quic-go's wiki on UDP buffer sizes.
const buffer = 7 << 20

func lookAtBuffers(*API, context.Context, []control.Appliance) []control.Condition {
	return bufferConditions("/proc/sys/net/core")
}

// bufferConditions checks the socket buffer limits in a sysctl directory.
func bufferConditions(dir string) (list []control.Condition) {
	for _, name := range []string{"rmem_max", "wmem_max"} {
		n, err := readSysctl(filepath.Join(dir, name))
		if err != nil {
			list = append(list, notChecked("net.core."+name, err.Error(), "sysctl net.core."+name))
		} else if n < buffer {
			list = append(list, control.Condition{
				Level: control.Degraded, Text: fmt.Sprintf("net.core.%s is %d, below %d: slow above 1 Gbit/s.", name, n, buffer),
				Hints: []string{"btrmesh generate sysctl | sudo tee /etc/sysctl.d/60-btrmesh.conf && sudo sysctl --system"},
			})
		}
	}
	return list
}

func readSysctl(path string) (int, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(string(text)))
}

// lookAtClock asks the kernel whether the clock is synchronised.
func lookAtClock(*API, context.Context, []control.Appliance) []control.Condition {
	return clockConditions(syscall.Adjtimex(new(syscall.Timex)))
}

// clockUnsynchronised is TIME_ERROR in adjtimex(2).
const clockUnsynchronised = 5

// clockConditions interprets the result of adjtimex(2).
func clockConditions(state int, err error) []control.Condition {
	switch {
	case err != nil:
		return []control.Condition{notChecked("the clock", "adjtimex: "+err.Error(), "timedatectl status")}
	case state == clockUnsynchronised:
		return []control.Condition{{
			Level: control.Degraded, Text: "the clock is not synchronised.", Hints: []string{"sudo timedatectl set-ntp true"},
		}}
	}
	return nil
}

func lookAtVersions(a *API, _ context.Context, others []control.Appliance) (list []control.Condition) {
	for _, p := range others {
		if p.Protocol == 0 {
			list = append(list, notChecked("the version of "+p.Name, "it has not reported one", "btrmesh ping "+p.Name))
		} else if p.Protocol < int64(wire.Protocol().Max) {
			list = append(list, control.Condition{Level: control.Degraded, Text: p.Name + " has " + p.Version + ", which is older than " + a.Build + " here.", Hints: []string{"upgrade " + p.Name}})
		}
	}
	return list
}
