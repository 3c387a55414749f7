package mesh

import (
	"context"
	"log/slog"
	"os"
	"time"

	"btrmesh/btrfs"
	"btrmesh/files/browse"
	"btrmesh/internal/phrase"
	"btrmesh/internal/problem"
	"btrmesh/internal/stall"
	"btrmesh/mesh/core/control"
	"btrmesh/mesh/replication/vaultpool"
	"btrmesh/stream"
	"btrmesh/vault/recoverykey"
)

// ReadVault opens a vault for reading, without a node. It exists for this module's command line. It calls askKey once the
// location has been validated. Until the result is closed, it keeps a cache without plaintext in [os.TempDir].
func ReadVault(ctx context.Context, access control.AddVault, askKey func() (string, error)) (*browse.Backup, error) {
	caCert, err := vaultpool.ParseCACert(access.CACert)
	if err != nil {
		return nil, err
	}
	hostKey, err := vaultpool.ParseHostKey(access.HostKey)
	if err != nil {
		return nil, err
	}
	at, err := vaultpool.ParseAddress(access.Location, access.Credentials)
	if err != nil {
		return nil, err
	}
	typed, err := askKey()
	if err != nil {
		return nil, err
	}
	key := recoverykey.Typed(typed)
	vaults := vaultpool.New(vaultpool.Deps{
		Name: func() string { return "" }, Dir: os.TempDir(), Log: slog.New(slog.DiscardHandler), Now: time.Now, DialHost: stream.DialHost,
		MountAt: stall.NewMounts(btrfs.AwaitResponse).At, IsReserved: func(string, btrfs.UUID) (bool, error) { return false, nil },
		Zone: func() *time.Location { return time.Local },
	})
	visit, err := vaults.Visit(ctx, vaultpool.Request{
		Location: at, Credentials: []byte(access.Credentials), CACert: caCert, HostKey: hostKey, Key: key,
	})
	if err != nil {
		return nil, err
	}
	b := visit.Backup()
	for _, gap := range visit.InheritedGaps() {
		b.Gaps = append(b.Gaps, problem.Silence{Appliance: string(b.Kind), Pool: b.Location, Reason: phrase.Of(gap.Reason), Incomplete: true})
	}
	return b, nil
}
