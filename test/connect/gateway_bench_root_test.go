//go:build root

package connect

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"btrmesh/certs"
	"btrmesh/mesh/core/control"
	"btrmesh/stream/gateway"
	"btrmesh/test/support/lab"
	"btrmesh/test/support/shaper"
)

// BenchmarkGatewayPath copies 200 MB over a link of 100 Mbit/s with a round trip of 50 ms, directly and through a gateway.
func BenchmarkGatewayPath(b *testing.B) {
	n := lab.NewInternet(b)
	source := n.NewAppliance("nas-a")
	source.Addr = "198.19.0.10"
	line, err := shaper.Open(b.Context(), shaper.Config{
		A: shaper.End{Namespace: source.Namespace, Address: source.Addr + "/24"}, B: shaper.End{Namespace: n.Core.Namespace, Address: "198.19.0.1/24"},
	})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = line.Close() })
	lab.MustRun(b, "ip", "-n", source.Namespace, "route", "replace", "default", "dev", "eth0")
	server, target := n.AddGateway(), n.AddServer("nas-b")
	source.Start()
	target.Start()
	lab.PairThrough(server, source, target) // before the delay, or the invite would reach the target sooner than the gateway
	if err := line.Set(shaper.Profile{Rate: 100e6, Delay: 25 * time.Millisecond}); err != nil {
		b.Fatal(err)
	}
	n.WaitForPath(control.PathDirect, source, target)
	task, share := source.Replicates("photos", target)

	copyOn := func(path, rules string) float64 {
		n.Core.Rules("flush ruleset\n" + rules)
		source.Kill(syscall.SIGTERM)
		source.Start()
		n.WaitForPath(path, source, target)
		source.Must("sync")
		lab.Fill(b, share, rand.Text(), 200e6)
		syscall.Sync()
		began := time.Now()
		source.Must("task", "run", task, "--wait")
		return time.Since(began).Seconds()
	}
	separate := fmt.Sprintf("table ip core { chain through { type filter hook forward priority 0; "+
		"ip saddr {%[1]s, %[2]s} ip daddr {%[1]s, %[2]s} drop; }; }", source.Addr, target.Addr)
	var direct, ratios []float64
	for b.Loop() {
		seconds := copyOn(control.PathDirect, "")
		direct = append(direct, seconds)
		ratios = append(ratios, seconds/copyOn(control.PathGateway, separate))
	}
	slices.Sort(direct)
	slices.Sort(ratios)
	b.ReportMetric(direct[len(direct)/2], "direct-s")
	b.ReportMetric(ratios[len(ratios)/2], "speed/direct")
}

// BenchmarkGatewayMemory lets 50 pairs send through a gateway at once, each on as many connections as a run has.
func BenchmarkGatewayMemory(b *testing.B) {
	const pairs, connsPerPair, bytesPerConn = 50, 5, 8 << 20
	n := lab.NewInternet(b)
	server := n.AddGateway()
	ctx, cancel := context.WithCancel(b.Context())
	var all sync.WaitGroup
	defer all.Wait()
	defer cancel()

	var pipes []net.Conn
	for range pairs {
		caller, callee := newGatewayClient(server), newGatewayClient(server)
		invite, err := certs.ParseInviteFor(certs.ForGateway, lab.InviteCode.FindString(server.Must("gateway", "invite")))
		if err != nil {
			b.Fatal(err)
		}
		route := gateway.Route{Addresses: []string{"127.0.0.1:7945"}}
		server.Eventually(lab.Patience, "it admits a client", func() bool {
			route.ID, err = callee.Enroll(ctx, route.Addresses[0], invite)
			return err == nil
		})
		all.Go(func() { discardCalls(ctx, callee, route, caller.Identity.ID(), &all) })
		for range connsPerPair {
			server.Eventually(lab.Patience, "it connects a call", func() bool {
				pipe, err := caller.Call(ctx, route, callee.Identity.ID().Prefix())
				if err == nil {
					pipes = append(pipes, pipe.Conn)
				}
				return err == nil
			})
		}
	}
	data := make([]byte, bytesPerConn)
	for b.Loop() {
		var senders sync.WaitGroup
		for _, pipe := range pipes {
			senders.Go(func() {
				if _, err := pipe.Write(data); err != nil {
					b.Error(err)
				}
			})
		}
		senders.Wait()
	}
	b.ReportMetric(float64(peakResident(server))/1e6, "peak-MB")
	b.ReportMetric(float64(server.Carried())/1e9, "carried-GB")
	for _, pipe := range pipes {
		_ = pipe.Close()
	}
}

// discardCalls stays registered, and reads what arrives.
func discardCalls(ctx context.Context, client gateway.Client, route gateway.Route, caller certs.ID, readers *sync.WaitGroup) {
	accept := func(p gateway.Pipe) {
		readers.Go(func() {
			defer context.AfterFunc(ctx, func() { _ = p.Conn.Close() })()
			_, _ = io.Copy(io.Discard, p.Conn)
		})
	}
	callee := gateway.Callee{Callers: func() []certs.ID { return []certs.ID{caller} }, Registered: func() {}, Accept: accept}
	for ctx.Err() == nil {
		_ = client.Register(ctx, route, callee) // the gateway limits the rate of handshakes
		time.Sleep(100 * time.Millisecond)
	}
}

// newGatewayClient returns a client with a new key that dials inside the appliance's namespace.
func newGatewayClient(a *lab.Appliance) gateway.Client {
	a.T.Helper()
	identity, err := certs.DeriveIdentity([]byte(rand.Text()), "benchmark")
	if err != nil {
		a.T.Fatal(err)
	}
	connect := func(ctx context.Context, addresses []string, config *tls.Config) (c gateway.Conn, err error) {
		err = a.Within(func() (err error) {
			c.Raw, err = net.Dial("tcp", addresses[0])
			return err
		})
		if err != nil {
			return gateway.Conn{}, err
		}
		c.TLS = tls.Client(c.Raw, config)
		if err := c.TLS.HandshakeContext(ctx); err != nil {
			return gateway.Conn{}, errors.Join(err, c.Raw.Close())
		}
		c.Peer, err = certs.PeerID(c.TLS.ConnectionState())
		return c, err
	}
	return gateway.Client{Identity: identity, Connect: connect}
}
