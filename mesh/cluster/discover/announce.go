package discover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/hashicorp/mdns"
)

// rescanInterval is how often Announce checks for changed interfaces, addresses or presence.
const rescanInterval = 10 * time.Second

// Announce answers mDNS queries for appliances on every interface until ctx is done. It
// calls presence from the calling goroutine, immediately and then about every 10
// seconds, to pick up a new name or mesh. If multicast is unavailable or the presence
// is invalid, it logs a warning and keeps retrying.
func Announce(ctx context.Context, presence func() Presence, log *slog.Logger) {
	var servers []*mdns.Server
	stop := func() {
		for _, s := range servers {
			if err := s.Shutdown(); err != nil {
				log.Warn("failed to stop mDNS server", "err", err)
			}
		}
	}
	defer stop()
	tick := time.NewTicker(rescanInterval)
	defer tick.Stop()
	for announced, warned := "", ""; ; {
		p := presence()
		list, err := multicastLinks()
		if current := fmt.Sprint(p, list); current != announced {
			stop()
			announced = current
			servers = nil
			if err == nil {
				servers, err = serve(p, list, log)
			}
		}
		if err != nil {
			announced = "" // retry on the next tick
			if err.Error() != warned {
				log.Warn("cannot announce this appliance on the local network", "err", err)
			}
			warned = err.Error()
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// serve starts an mDNS server for p on each interface.
func serve(p Presence, list []link, log *slog.Logger) (servers []*mdns.Server, err error) {
	if !p.valid() {
		return nil, fmt.Errorf("announce %s: invalid ID, name, port or mesh", p.ID.Short())
	}
	addrs := addresses(list)
	addrs = addrs[:min(len(addrs), maxAddrs)]
	ips := make([]net.IP, 0, len(addrs))
	for _, a := range addrs {
		ips = append(ips, a.AsSlice())
	}
	host := "btrmesh-" + p.ID.Short() + "." + domain // unique to this appliance
	zone, err := mdns.NewMDNSService(p.ID.String(), service, domain, host, p.Port, ips, p.fields(addrs))
	if err != nil {
		return nil, fmt.Errorf("announce: %w", err)
	}
	for _, l := range list {
		s, startErr := mdns.NewServer(&mdns.Config{
			Zone:   newMulticastZone(zone, l.iface, log),
			Iface:  &l.iface,
			Logger: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
		})
		if startErr != nil {
			err = errors.Join(err, fmt.Errorf("announce on %s: %w", l.iface.Name, startErr))
			continue
		}
		servers = append(servers, s)
	}
	return servers, err
}
