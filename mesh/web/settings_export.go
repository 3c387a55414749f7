package web

import (
	"cmp"
	"context"
	"net"
	"strings"

	"btrmesh/mesh/commands/manifest"
	"btrmesh/mesh/core/control"
	"btrmesh/state"
)

// Options returns the settings of the web UI that export and apply cover. The configuration file keeps its own.
func (s *Server) Options() []manifest.Option {
	present := func(text func(state.Page) string) func(context.Context) (map[string]string, error) {
		return func(context.Context) (map[string]string, error) {
			stored, err := s.stored()
			return map[string]string{"": text(stored)}, err
		}
	}
	return []manifest.Option{{
		Kind: manifest.OfThisAppliance, Key: "web-listen", Values: present(listenText),
		Parse: func(_, text string) (string, error) { return strings.TrimSpace(text), nil },
		Set: func(ctx context.Context, _, text string, dry bool) error {
			req := control.SetWebListen{Listen: text}
			if port, isNearby := strings.CutPrefix(text, nearbyHosts+":"); isNearby {
				req = control.SetWebListen{Listen: net.JoinHostPort(anyHost, port), OnlyNearby: true}
			}
			if dry {
				return s.checkListen(req.Listen)
			}
			_, err := s.SetListen(ctx, req)
			return err
		},
	}, {
		Kind: manifest.OfThisAppliance, Key: "web-hosts", IsList: true,
		Values: present(func(p state.Page) string { return strings.Join(p.Hosts, "\n") }),
		Parse: func(key, text string) (string, error) {
			hosts, err := parseHosts(key, text)
			return strings.Join(hosts, "\n"), err
		},
		Set: func(_ context.Context, _, text string, dry bool) error {
			if dry {
				return nil
			}
			return s.change(func(p *state.Page) { p.Hosts = strings.Fields(text) })
		},
	}}
}

// listenText returns the stored address, with nearbyHosts as its host if it answers only those.
func listenText(stored state.Page) string {
	if _, port, _ := net.SplitHostPort(stored.Listen); (Settings{}).answersOnlyNearby(stored) {
		return nearbyHosts + ":" + port
	}
	return cmp.Or(stored.Listen, defaultListen)
}
