package main

import (
	"net/netip"
	"os"

	"btrmesh/cmd/btrmesh/internal/conf"
	"btrmesh/mesh/facts/carried"
)

// carriedConfig describes the configuration file of a daemon that runs with the settings current.
func (s *session) carriedConfig(current conf.Config) carried.Config {
	path := s.text(flagConfig)
	return carried.Config{Path: path, Examine: func(content []byte) (program string, fits bool) {
		file, err := conf.Parse(path, content)
		if err != nil {
			return "", false
		}
		next, err := s.override(file)
		return file.Alerts.Command, err == nil && canReplace(current, next)
	}}
}

// canReplace reports whether a daemon that runs with current would start as the same appliance with next.
func canReplace(current, next conf.Config) bool {
	for _, path := range next.Pools {
		if _, err := os.Stat(path); err != nil {
			return false
		}
	}
	isSame := next.Name == current.Name && next.State == current.State && next.Socket == current.Socket
	return isSame && (next.Listen == current.Listen || isOnHost(next.Listen)) && isOnHost(next.MetricsListen) && next.Web.Check() == nil
}

// isOnHost reports whether an address to listen on is empty, or needs no particular interface.
func isOnHost(listen string) bool {
	at, err := netip.ParseAddrPort(listen)
	return err != nil || at.Addr().IsUnspecified() || at.Addr().IsLoopback()
}
