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

// pingPeers pings each appliance and reports those that do not answer.
func (a *API) pingPeers(ctx context.Context, others []control.Appliance) []control.Condition {
	return probeEach(others, func(p control.Appliance) *control.Condition {
		_, err := a.Ping(ctx, control.ApplianceRequest{Appliance: p.Name})
		if err == nil {
			return nil
		}
		return &control.Condition{Level: control.Critical, Text: control.AsError(err).Msg, Hints: []string{
			"on " + p.Name + ": sudo btrmesh status",
			fmt.Sprintf("if a firewall blocks the port, on %s: sudo firewall-cmd --permanent --add-port=%d/udp && sudo firewall-cmd --reload", p.Name, a.Peers.Port),
		}}
	})
}

// probeEach probes all appliances concurrently and returns the problems in input order.
func probeEach(others []control.Appliance, probe func(control.Appliance) *control.Condition) (list []control.Condition) {
	found := make([]*control.Condition, len(others))
	var all sync.WaitGroup
	for i, p := range others {
		all.Go(func() { found[i] = probe(p) })
	}
	all.Wait()
	for _, c := range found {
		if c != nil {
			list = append(list, *c)
		}
	}
	return list
}

// Parameters of the test transfer. It sends enough data to produce full-size packets, but too
// little to disturb active runs.
const (
	probeDuration = 2 * time.Second
	probeRate     = 1 << 20 // bytes per second
	probeTimeout  = 10 * time.Second
)

// probeTransfer sends test data to each reachable appliance. A ping is not enough: a firewall, or
// a VPN with a small MTU, may pass small packets but drop large ones or bulk traffic.
func (a *API) probeTransfer(ctx context.Context, others []control.Appliance) []control.Condition {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return probeEach(others, func(p control.Appliance) *control.Condition {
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
		limit.SetLimit(probeRate)
		_, err = a.Net.Measure(ctx, id, kind, probeDuration, limit, a.Limits.Peer(id))
		if err == nil {
			return nil
		}
		if errors.Is(err, &wire.Refusal{Code: wire.Busy}) {
			return untested("it is busy")
		}
		return &control.Condition{
			Level: control.Critical,
			Text:  fmt.Sprintf("%s answers, but data transfer over %s fails. The network may be dropping large packets.", p.Name, kind),
			Hints: []string{
				"btrmesh ping " + p.Name + " --data",
				"sudo btrmesh appliance lanes " + p.Name + " " + otherThan(kind).String(),
			},
		}
	})
}

func otherThan(kind transfer.Kind) transfer.Kind {
	if kind == transfer.TCP {
		return transfer.QUIC
	}
	return transfer.TCP
}

// checkSupervision checks the environment variables that systemd sets for a supervised service.
// See systemd.exec(5) and sd_watchdog_enabled(3).
func checkSupervision(*API, context.Context, []control.Appliance) []control.Condition {
	switch {
	case os.Getenv("INVOCATION_ID") == "":
		return []control.Condition{{
			Level: control.Degraded,
			Text:  "systemd did not start btrmesh, so it may not restart after a crash or reboot.",
			Hints: []string{"sudo systemctl enable --now btrmesh"},
		}}
	case os.Getenv("WATCHDOG_USEC") == "":
		return []control.Condition{{
			Level: control.Degraded, Text: "the systemd watchdog is off, so btrmesh will not be restarted if it hangs.",
			Hints: []string{
				"btrmesh generate systemd | sudo tee /etc/systemd/system/btrmesh.service && sudo systemctl daemon-reload && sudo systemctl restart btrmesh",
			},
		}}
	}
	return nil
}

// udpBufferBytes is the socket buffer size that quic-go requests. See its wiki page on UDP buffer sizes.
const udpBufferBytes = 7 << 20

func checkBuffers(*API, context.Context, []control.Appliance) []control.Condition {
	return bufferConditions("/proc/sys/net/core")
}

// bufferConditions checks the socket buffer limits in a sysctl directory.
func bufferConditions(dir string) (list []control.Condition) {
	for _, name := range []string{"rmem_max", "wmem_max"} {
		n, err := readSysctl(filepath.Join(dir, name))
		if err != nil {
			list = append(list, notChecked("net.core."+name, err.Error(), "sysctl net.core."+name))
		} else if n < udpBufferBytes {
			list = append(list, control.Condition{
				Level: control.Degraded,
				Text: fmt.Sprintf("net.core.%s is %d, below %d. This limits throughput above 1 Gbit/s.", name, n,
					udpBufferBytes),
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

// checkClock asks the kernel whether the clock is synchronised.
func checkClock(*API, context.Context, []control.Appliance) []control.Condition {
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
			Level: control.Degraded, Text: "the clock is not synchronised.",
			Hints: []string{"sudo timedatectl set-ntp true"},
		}}
	}
	return nil
}

func versionConditions(a *API, _ context.Context, others []control.Appliance) (list []control.Condition) {
	for _, p := range others {
		if p.Protocol == 0 {
			list = append(list, notChecked("the version of "+p.Name, "it has not reported one", "btrmesh ping "+p.Name))
		} else if p.Protocol < int64(wire.Protocol().Max) {
			list = append(list, control.Condition{
				Level: control.Degraded,
				Text:  p.Name + " runs " + p.Version + ", which is older than the local version " + a.Build + ".",
				Hints: []string{"upgrade " + p.Name},
			})
		}
	}
	return list
}
