package mesh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"btrmesh/btrfs"
	"btrmesh/certs"
	"btrmesh/internal/fail"
	"btrmesh/internal/machine/container"
	"btrmesh/internal/problem"
	"btrmesh/internal/stall"
	"btrmesh/mesh/api"
	"btrmesh/mesh/cluster/discover"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/core/event"
	"btrmesh/mesh/core/platform"
	"btrmesh/mesh/core/pools"
	"btrmesh/mesh/core/runs"
	"btrmesh/state"
)

const (
	keyName   = "identity.key"
	stateName = "state"
	// mirrorName is the file name of the state mirror, which holds more than the membership. The name is
	// part of the stored format.
	mirrorName = "members"
)

// Init creates the state directory and the appliance's identity. If they exist, it changes nothing and
// created is false.
func Init(stateDir string) (identity *certs.Identity, created bool, err error) {
	if err := prepareStateDir(stateDir); err != nil {
		return nil, false, err
	}
	key := filepath.Join(stateDir, keyName)
	identity, err = certs.LoadIdentity(key)
	if errors.Is(err, fs.ErrNotExist) {
		created = true
		identity, err = certs.CreateIdentity(key)
	}
	if err != nil {
		return nil, false, explainIdentity(key, err)
	}
	return identity, created, nil
}

// prepareStateDir creates the state directory if it is missing, and fails if it is no place for keys.
func prepareStateDir(dir string) error {
	if err := checkPersistent(dir); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("state directory: %w", err)
	}
	if isNewVolume(dir) {
		if err := os.Chmod(dir, 0o700); err != nil {
			return fmt.Errorf("state directory: %w", err)
		}
	}
	return checkPrivate(dir)
}

func checkPersistent(stateDir string) error {
	if err := container.CheckPersistent(stateDir + "/"); err != nil {
		return fail.NotPersistent("the state", stateDir, err)
	}
	return nil
}

// isNewVolume reports whether dir is an empty directory of a container. Engines create those readable by everyone.
func isNewVolume(dir string) bool {
	if !container.IsInside() {
		return false
	}
	entries, err := os.ReadDir(dir)
	return err == nil && len(entries) == 0
}

// checkPrivate returns an error if dir is not writable or is accessible to other users.
func checkPrivate(dir string) error {
	info, err := os.Stat(dir)
	if err != nil {
		return fmt.Errorf("state directory: %w", err)
	}
	const writable = 2 // W_OK of access(2)
	if err := syscall.Access(dir, writable); err != nil {
		return problem.Errorf(problem.CodeInternal, "the state directory %s cannot be written to: %v.", dir, err)
	}
	if mode := info.Mode().Perm(); mode&0o077 != 0 {
		return fail.WideMode(dir, fmt.Sprintf("%04o", mode), "0700")
	}
	return nil
}

func explainIdentity(key string, err error) error {
	if !errors.Is(err, certs.ErrMode) {
		return fmt.Errorf("identity: %w", err)
	}
	info, statErr := os.Stat(key)
	if statErr != nil {
		return errors.Join(err, statErr)
	}
	return fail.WideMode(key, fmt.Sprintf("%04o", info.Mode().Perm()), "0600")
}

// Check returns the first problem that would prevent Run from starting. It performs only checks that are
// safe while a daemon is running.
func Check(cfg Config) error {
	if err := api.CheckName(cfg.Name); err != nil && cfg.Name != "" {
		return err
	}
	if _, err := net.ResolveUDPAddr("udp", cfg.Listen); err != nil {
		return problem.Usage("cannot listen on %q: %v.", cfg.Listen, err)
	}
	for _, p := range cfg.Pools {
		if err := checkPool(p); err != nil {
			return err
		}
	}
	if err := checkPersistent(cfg.StateDir); err != nil {
		return err
	}
	if isNewVolume(cfg.StateDir) {
		return nil
	}
	if err := checkPrivate(cfg.StateDir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	_, err := certs.LoadIdentity(filepath.Join(cfg.StateDir, keyName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil // the first start creates the key
	}
	return err
}

func checkPool(at pools.Place) error {
	m, answers := stall.Try(stall.NewMounts(btrfs.AwaitResponse).At(at.Path), func() btrfs.Mount { return btrfs.MountAt(at.Path) })
	if !answers {
		return nil // the daemon starts without it, and reports it
	}
	if foreign, ok := errors.AsType[*btrfs.ForeignError](m.Err); ok {
		mounts, _ := btrfs.Mounts() // used only for the hint
		var places []string
		for _, m := range pools.OnePerFileSystem(mounts) {
			places = append(places, m.Path)
		}
		return fail.NotBtrfs(at.Path, foreign.Type, places)
	}
	v := pools.Decide(pools.Facts{Me: m.Owner, Want: []pools.Place{at}, Mounts: []btrfs.Mount{m}, Fstab: pools.Fstab()})[0]
	if !v.Usable(false) {
		return &pools.Error{View: v}
	}
	return nil
}

// Run runs the daemon until ctx is done. Errors that an operator can fix have type *problem.Error.
func Run(ctx context.Context, cfg Config) (err error) {
	if err := api.CheckName(cfg.Name); err != nil && cfg.Name != "" {
		return err
	}
	identity, _, err := Init(cfg.StateDir)
	if err != nil {
		return err
	}
	p := parts{Identity: identity, Clock: time.Now, Loopback: localSocket}
	defer func() { err = errors.Join(err, p.close()) }()
	if err := p.open(ctx, cfg); err != nil {
		return err
	}
	node, err := newNode(cfg, p.Resources)
	if err != nil {
		return err
	}
	reportRepairs(node.log, p.repairs)
	cfg.Log.Info("appliance starts", "appliance", node.name(), "id", identity.ID().Short(), "version", cfg.Version,
		"listen", p.Conn.LocalAddr())
	for _, w := range node.peers.ListenConditions() {
		cfg.Log.Warn("not reachable yet", "why", w.Text)
	}
	err = node.run(ctx)
	cfg.Log.Info("appliance stopped", "appliance", node.name())
	return err
}

// parts holds the real resources of a daemon.
type parts struct {
	platform.Resources
	repairs state.Mended
	opened  []io.Closer // in the order in which they were opened
}

// open opens the dependencies of a Node. The caller must call close even if open fails.
func (p *parts) open(ctx context.Context, cfg Config) error {
	if err := p.openStore(cfg); err != nil {
		return err
	}
	if err := p.listen(ctx, cfg); err != nil {
		return err
	}
	var err error
	if p.Limitations, err = Limitations(); err != nil {
		return err
	}
	for _, w := range p.Limitations {
		cfg.Log.Warn("limited", "what", w.Text)
	}
	version, err := btrfs.StreamVersion()
	if err != nil {
		return err
	}
	p.StreamVersion = min(version, newestStream)
	p.Pools = pools.New(cfg.Pools, cfg.Log)
	return nil
}

// newestStream is the newest send stream format that btrmesh reads.
const newestStream = 2

func (p *parts) openStore(cfg Config) error {
	store, repairs, err := state.Open(filepath.Join(cfg.StateDir, stateName), filepath.Join(cfg.StateDir, mirrorName),
		cfg.Log)
	if locked, ok := errors.AsType[*state.LockedError](err); ok {
		if locked.PID == 0 {
			return fail.StateLocked(cfg.StateDir)
		}
		return fail.StateLockedBy(cfg.StateDir, locked.PID)
	}
	if full, ok := errors.AsType[*state.FullError](err); ok {
		return runs.StateFull(full)
	}
	if err != nil {
		return err
	}
	p.Store, p.repairs, p.opened = store, repairs, append(p.opened, store)
	return identify(store, cfg.StateDir, p.Identity.ID(), cfg.Name, p.Clock())
}

// listen opens the UDP port, the TCP port with the same number, and the local API socket.
func (p *parts) listen(ctx context.Context, cfg Config) error {
	addr, err := net.ResolveUDPAddr("udp", cfg.Listen)
	if err != nil {
		return problem.Usage("cannot listen on %q: %v.", cfg.Listen, err)
	}
	open := net.ListenConfig{Control: setFreeBind}
	conn, err := open.ListenPacket(ctx, "udp", addr.String())
	if errors.Is(err, syscall.EADDRINUSE) {
		return fail.PortTaken(addr.Port)
	}
	if err != nil {
		return fail.Listen(err)
	}
	p.Conn, p.Interfaces, p.opened = conn, net.InterfaceAddrs, append(p.opened, conn)
	if cfg.Discover {
		p.Locate = func(ctx context.Context) (map[certs.ID][]string, error) {
			return discover.Locate(ctx, p.Identity.ID(), cfg.Log)
		}
	}
	if p.TCP, err = open.Listen(ctx, "tcp", conn.LocalAddr().String()); err != nil {
		cfg.Log.Warn("cannot listen on TCP, using QUIC only", "err", err)
	} else {
		p.opened = append(p.opened, p.TCP)
	}
	socket, err := control.Listen(ctx, cfg.Socket)
	if errors.Is(err, control.ErrSocketInUse) {
		return fail.SocketInUse(cfg.Socket)
	}
	if err != nil {
		return err
	}
	p.Socket, p.opened = socket, append(p.opened, socket)
	return nil
}

// setFreeBind lets a socket bind to an address that the host does not have yet, so the daemon can start
// before the network. See peers.Set.ListenConditions.
func setFreeBind(_, _ string, conn syscall.RawConn) error {
	var failed error
	err := conn.Control(func(fd uintptr) {
		failed = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, syscall.IP_FREEBIND, 1)
	})
	return errors.Join(err, failed)
}

// close closes all opened resources in reverse order.
func (p *parts) close() (err error) {
	for _, c := range slices.Backward(p.opened) {
		if failed := c.Close(); !errors.Is(failed, net.ErrClosed) {
			err = errors.Join(err, failed)
		}
	}
	return err
}

// reportRepairs publishes events for state damage found and repaired at startup.
func reportRepairs(log *slog.Logger, m state.Mended) {
	for _, d := range m.Damage {
		event.StateDamaged(d, d.Aside).Publish(log)
	}
	if len(m.Damage) > 0 || m.Restored != (state.Restored{}) {
		event.StateRepaired(m.Restored.Tasks, m.Restored.Grants, m.Restored.Records).Publish(log)
	}
}

// identify records id as the owner of a new store, or verifies that id owns an existing one.
func identify(store *state.Store, dir string, id certs.ID, name string, now time.Time) error {
	return store.Update(func(tx *state.Tx) error {
		rec, err := tx.Appliance()
		if err != nil {
			return err
		}
		if rec.ID.IsZero() {
			rec = state.Appliance{ID: id, Created: now.UTC()}
		}
		if rec.ID != id {
			return fail.ForeignState(dir, rec.ID.Short(), id.Short())
		}
		if name == "" && rec.Name == "" {
			rec.Name = "nas-" + strings.ToLower(id.Short()) // until the host has a name
		}
		if name != "" && name != rec.Given {
			rec.Name, rec.Given = name, name // only on change, so that a rename command survives restarts
		}
		return tx.PutAppliance(rec)
	})
}
