//go:build root

package connect

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"btrmesh/certs"
	"btrmesh/mesh/core/control"
	"btrmesh/test/support/lab"
	"btrmesh/test/support/testtier"
)

// floodTarget names the environment variable that turns the test binary into a load generator. The
// binary then floods the given address from its network namespace until stdin is closed.
const floodTarget = "BTRMESH_TEST_FLOOD"

const (
	floodRate  = 10_000 // forged Initials per second
	floodDials = 16     // concurrent handshakes by a non-member that passes address validation
)

// runFlood floods target until stdin is closed and returns the process's exit code.
func runFlood(target string) int {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer cancel()
		_, _ = io.Copy(io.Discard, os.Stdin) // blocks until the parent closes the pipe or exits
	}()
	text, err := flood(ctx, target)
	if err != nil {
		_, _ = fmt.Fprintln(os.Stderr, err)
		return 1
	}
	_, _ = fmt.Fprintln(os.Stdout, text)
	return 0
}

// flood sends handshakes to target until ctx is done and returns a summary of the traffic.
func flood(ctx context.Context, target string) (string, error) {
	addr, err := net.ResolveUDPAddr("udp4", target)
	if err != nil {
		return "", err
	}
	var all sync.WaitGroup
	var dialled atomic.Int64
	all.Go(func() { dialled.Store(dialAsNonMember(ctx, addr)) })
	start := time.Now()
	sent, err := sendInitials(ctx, addr)
	all.Wait()
	return fmt.Sprintf("%d Initials in %v and %d handshakes",
		sent, time.Since(start).Round(time.Millisecond), dialled.Load()), err
}

// sendInitials sends QUIC Initial packets (RFC 9000 section 17.2.2), each with a new connection ID. It
// never continues a handshake.
func sendInitials(ctx context.Context, to *net.UDPAddr) (sent int64, err error) {
	conn, err := net.DialUDP("udp4", nil, to)
	if err != nil {
		return 0, err
	}
	defer func() { _ = conn.Close() }() // no reply is expected
	b := make([]byte, 1200)
	_, _ = rand.Read(b) // never fails
	b[0] = 0xc3         // long header, Initial, packet number of 4 bytes
	binary.BigEndian.PutUint32(b[1:], 1)
	b[5], b[14], b[23] = 8, 8, 0 // lengths of the connection IDs and the token
	binary.BigEndian.PutUint16(b[24:], 0x4000|uint16(len(b)-26))
	start := time.Now()
	for ctx.Err() == nil {
		for due := int64(time.Since(start).Seconds() * floodRate); sent < due; sent++ {
			_, _ = rand.Read(b[6:14])
			_, _ = conn.Write(b) // full queues and refusals are expected
		}
		time.Sleep(time.Millisecond)
	}
	return sent, nil
}

// dialAsNonMember dials repeatedly with an unpaired identity, answering Retry packets. It returns the
// number of attempts.
func dialAsNonMember(ctx context.Context, to *net.UDPAddr) int64 {
	dir, err := os.MkdirTemp("", "btrmesh-flood")
	if err != nil {
		return 0
	}
	defer func() { _ = os.RemoveAll(dir) }() // a temporary directory
	stranger, err := certs.CreateIdentity(filepath.Join(dir, "key"))
	if err != nil {
		return 0
	}
	socket, err := net.ListenUDP("udp4", nil)
	if err != nil {
		return 0
	}
	defer func() { _ = socket.Close() }() // after the transport
	transport := &quic.Transport{Conn: socket}
	defer func() { _ = transport.Close() }() // no reply is expected
	hello := stranger.Client(stranger.ID(), func(certs.ID) bool { return true })
	hello.VerifyConnection = nil
	var all sync.WaitGroup
	var dialled atomic.Int64
	for range floodDials {
		all.Go(func() {
			for ctx.Err() == nil {
				conn, err := transport.Dial(ctx, to, hello, &quic.Config{HandshakeIdleTimeout: time.Second})
				if err == nil {
					_ = conn.CloseWithError(0, "")
				}
				dialled.Add(1)
			}
		})
	}
	all.Wait()
	return dialled.Load()
}

// startFlood floods an appliance from namespace ns. The returned function stops the flood and returns a
// summary of the traffic.
func startFlood(l *lab.Lab, ns string, at *lab.Appliance) (stop func() string) {
	l.T.Helper()
	self, err := os.Executable()
	if err != nil {
		l.T.Fatal(err)
	}
	cmd := exec.CommandContext(l.T.Context(), "nsenter", "--net=/run/netns/"+ns, self, "-test.run=^"+l.T.Name()+"$")
	cmd.Env = append(os.Environ(), floodTarget+"="+at.Addr+":7945")
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	stdin, err := cmd.StdinPipe()
	if err != nil {
		l.T.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		l.T.Fatal(err)
	}
	return func() string {
		l.T.Helper()
		_ = stdin.Close() // stops the child
		if err := cmd.Wait(); err != nil {
			l.T.Errorf("flood: %v\n%s", err, out.String())
		}
		return strings.TrimSpace(out.String())
	}
}

// runMeasurement holds the observations made during one run.
type runMeasurement struct {
	speed    float64 // bytes of the stream per second
	resident int64   // peak memory of the target, in bytes
	offline  []string
}

// measure runs a task over new data and watches its target.
func measure(l *lab.Lab, from, to *lab.Appliance, task, share string, size int) runMeasurement {
	l.T.Helper()
	lab.Fill(l.T, share, fmt.Sprintf("data-%d", time.Now().UnixNano()), size)
	var m runMeasurement
	var run control.Run
	number := from.Begin(task)
	m.offline, _ = l.OfflineDuring(func() (active bool) {
		m.resident = max(m.resident, to.Resident())
		last, ended := from.IsOver(task, number)
		run = last
		return !ended
	})
	if run.Result != control.ResultOK || run.BytesPerSecond == nil {
		l.T.Fatalf("%s: %+v", task, run)
	}
	m.speed = *run.BytesPerSecond
	return m
}

//test:long
func TestRun_SurvivesHandshakeFlood(t *testing.T) {
	if target := os.Getenv(floodTarget); target != "" {
		os.Exit(runFlood(target))
	}
	l := lab.NewMesh(t, 2)
	a, b := l.Nodes[0], l.Nodes[1]
	attacker := l.Namespace("attacker")
	l.Plug("attacker", 66, "10.77.0.66")
	task, share := a.Replicates("photos", b)
	size := testtier.Choose(200, 1500) << 20
	measure(l, a, b, task, share, size/3) // warm up, to exclude one-time allocations

	baseline := measure(l, a, b, task, share, size)
	stop := startFlood(l, attacker, b)
	time.Sleep(time.Second)
	flooded := measure(l, a, b, task, share, size)
	t.Log(stop())
	grown := flooded.resident - baseline.resident
	t.Logf("%.0f MB/s without, %.0f MB/s under the flood: %.0f %%; resident %d MiB, %+d MiB",
		baseline.speed/1e6, flooded.speed/1e6, 100*flooded.speed/baseline.speed, flooded.resident>>20, grown>>20)
	if grown > 64<<20 {
		t.Errorf("the flood costs %d MiB of memory", grown>>20)
	}
	if len(flooded.offline) > 0 {
		t.Errorf("offline under the flood: %q", flooded.offline)
	}
	if testtier.IsLong() && flooded.speed < baseline.speed/2 {
		t.Error("the flood reduced throughput by more than half")
	}
}
