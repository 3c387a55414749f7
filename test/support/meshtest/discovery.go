package meshtest

import (
	"context"

	"btrmesh/certs"
)

// Announce sets the function that answers each search of the local network. Without one, a search finds nothing.
func (f *Cluster) Announce(announced func() map[certs.ID][]string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.announced = announced
}

// locate stands in for multicast DNS.
func (f *Cluster) locate(context.Context) (map[certs.ID][]string, error) {
	f.mu.Lock()
	announced := f.announced
	f.mu.Unlock()
	if announced == nil {
		return map[certs.ID][]string{}, nil
	}
	return announced(), nil
}
