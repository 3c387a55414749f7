package doctor

import (
	"context"
	"errors"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"btrmesh/certs"
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/mesh/cluster/peers"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/text/apiview"
	"btrmesh/state"
	"btrmesh/stream/transfer"
	"btrmesh/stream/wire"
)

// notChecked is the warning for a check that could not be made. Such a check never passes.
func notChecked(subject, reason string, fix hint.Hint) control.Condition {
	return control.Condition{
		Level: control.Degraded, Text: phrase.Sprintf("cannot check %s: %s.", subject, reason), Hints: hint.List{fix},
	}
}

// checkReach reports the appliances that do not answer a ping. A protocol mismatch is an
// answer, and checkVersions reports it.
func (svc *Service) checkReach(ctx context.Context, others []control.Appliance) []control.Condition {
	return probeEach(others, func(p control.Appliance) *control.Condition {
		id, err := certs.ParseID(p.ID)
		if err == nil {
			_, err = svc.Contact.Ping(ctx, state.Peer{ID: id, Name: p.Name})
		}
		seen := svc.Peers.Get(id)
		switch {
		case err == nil:
			return svc.describePath(p.Name, seen)
		case svc.View.WithProtocol(p).State == control.Incompatible:
			return nil
		case seen.Unreachable:
			unreachable := svc.View.Unreachable(id)
			unreachable.Level = control.Critical
			return &unreachable
		}
		open := hint.Shell("sudo firewall-cmd --permanent --add-port=%s/udp && sudo firewall-cmd --reload", portOf(p.Address))
		return &control.Condition{Level: control.Critical, Text: problem.AsError(err).Msg, Hints: hint.List{
			hint.Status.AsRoot().On(p.Name),
			open.On(p.Name).Intro("if a firewall blocks the port,"),
			hint.MovedAddress(p.Name),
		}}
	})
}

// describePath returns a note about a connection that depends on a gateway, or nil.
func (svc *Service) describePath(name string, seen peers.View) *control.Condition {
	_, gateway := svc.View.Path(seen.Via)
	switch {
	case gateway != "":
		return &control.Condition{Level: control.Note, Text: phrase.Sprintf("%s is connected via %s, which carries all of its data.", name, gateway)}
	case seen.Punched:
		return &control.Condition{
			Level: control.Note, Text: phrase.Sprintf("%s has a direct connection through NAT; a gateway only sets it up.", name),
		}
	}
	return nil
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
func (svc *Service) probeTransfer(ctx context.Context, others []control.Appliance) []control.Condition {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return probeEach(others, func(p control.Appliance) *control.Condition {
		untested := func(reason string) *control.Condition {
			return new(notChecked("data transfer to "+p.Name, reason, hint.Ping.For(p.Name).Switch("--data")))
		}
		if p.State != control.Online {
			return untested("it is not online")
		}
		id, err := certs.ParseID(p.ID)
		if err != nil {
			return untested(err.Error())
		}
		if _, err := svc.Net.Ping(ctx, id); err != nil {
			return untested("it does not answer")
		}
		kind, _ := svc.Net.LanesTo(id)
		limit := transfer.NewLimit()
		limit.SetLimit(probeRate)
		_, err = svc.Net.Measure(ctx, id, kind, probeDuration, limit, svc.Limits.Peer(id))
		if err == nil {
			return nil
		}
		if errors.Is(err, &wire.Refusal{Code: wire.Busy}) {
			return untested("it is busy")
		}
		return &control.Condition{
			Level: control.Critical,
			Text:  phrase.Sprintf("%s answers, but data transfer over %s fails. The network may be dropping large packets.", p.Name, kind),
			Hints: hint.List{
				hint.Ping.For(p.Name).Switch("--data"),
				hint.ApplianceLanes.For(p.Name, otherThan(kind).String()),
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

// checkVersions reports the appliances that need an upgrade.
func (svc *Service) checkVersions(ctx context.Context, others []control.Appliance) (list []control.Condition) {
	for _, p := range others {
		p = svc.View.WithProtocol(p) // checkReach may just have found a mismatch
		if p.State != control.Incompatible {
			list = append(list, versionConditions(svc, ctx, []control.Appliance{p})...)
			continue
		}
		failure := apiview.IncompatibleCondition(p)
		failure.Level = control.Critical
		list = append(list, failure)
	}
	return list
}

func versionConditions(svc *Service, _ context.Context, others []control.Appliance) (list []control.Condition) {
	for _, p := range others {
		if p.Protocol == 0 {
			list = append(list, notChecked("the version of "+p.Name, "it has not reported one", hint.Ping.For(p.Name)))
		} else if p.Protocol < int64(wire.Protocol().Max) {
			list = append(list, control.Condition{
				Level: control.Degraded,
				Text:  phrase.Sprintf("%s runs %s, which is older than the local version %s.", p.Name, p.Version, svc.Build),
				Hints: hint.List{hint.Say("upgrade %s", p.Name)},
			})
		}
	}
	return list
}

// portOf returns the port of an appliance's address, which omits the default one.
func portOf(address string) string {
	if _, port, err := net.SplitHostPort(address); err == nil && strings.Trim(port, "0123456789") == "" {
		return port
	}
	return strconv.Itoa(peers.DefaultPort)
}
