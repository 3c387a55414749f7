package certs

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
)

// CheckAddress validates an appliance address. It must be host:port, where host is a
// DNS name or an IP address without a zone.
func CheckAddress(address string) error {
	if len(address) > maxAddressSize {
		return fmt.Errorf("address of %d bytes, the maximum is %d", len(address), maxAddressSize)
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return fmt.Errorf("address %q: not host:port", address)
	}
	if !isHost(host) {
		return fmt.Errorf("address %q: neither an IP address nor a host name", address)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return fmt.Errorf("address %q: port must be between 1 and 65535", address)
	}
	return nil
}

func isHost(host string) bool {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Zone() == "" // a zone is meaningful only on the local machine
	}
	for i := range len(host) {
		if !isHostByte(host[i], i == 0) {
			return false
		}
	}
	return host != ""
}

func isHostByte(c byte, first bool) bool {
	switch {
	case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9':
		return true
	case c == '.', c == '-', c == '_':
		return !first
	}
	return false
}
