package browse

import (
	"context"
	"path"
	"slices"
	"time"

	"btrmesh/btrfs/receive"
	"btrmesh/btrfs/snapshot/model"
	"btrmesh/certs"
	"btrmesh/internal/problem"
)

// BackupKind takes the place of the appliance's name in the locations of a Backup.
type BackupKind string

// The kinds of Backup.
const (
	OnDisk  BackupKind = "disk"
	InVault BackupKind = "vault"
)

// Backup is a disk or a vault that is read without a daemon. Nothing is written to it.
type Backup struct {
	Kind     BackupKind
	Location string
	Replicas []receive.Replica // those in a vault have no Path
	Claims   []NameClaim       // corresponds to Replicas
	Gaps     []problem.Silence // the parts that could not be listed

	Store func(receive.Replica) Store
	// Alarms returns those of a replica, oldest first. An error means that there may be others.
	Alarms func(receive.Replica) ([]model.Alarm, error)
	Close  func() error
}

// Addresses returns the addresses of a replica with a name or ID of its source, the preferred one first. As for the
// daemon, the key of a replica always selects it, and the present name of its share does unless that is another's key.
func (b *Backup) Addresses(r receive.Replica, name ShareName, source string) []string {
	byKey := r.Share + "@" + source
	isKey := slices.ContainsFunc(b.Claims, func(c NameClaim) bool { return c.Source == r.Source && c.Key == name.Present })
	if isKey {
		return []string{byKey}
	}
	return []string{name.Present + "@" + source, byKey}
}

// Browser returns a browser for the replicas.
func (b *Backup) Browser(now time.Time) *Browser {
	browser := &Browser{Root: true, Now: now}
	if b.Kind == OnDisk {
		browser.Pools = []string{b.Location}
	}
	for i, name := range ShareNames(b.Claims) {
		r := b.Replicas[i]
		byName := b.Addresses(r, name, r.SourceName)
		share := Share{
			Name: byName[0], Nickname: name.Present, Aliases: []string{name.Former},
			Family: r.Source, Path: NestingPath(r, name), Subvolumes: SubvolumesOf(r),
		}
		if id, err := certs.ParseID(r.Source); err == nil && b.Kind == OnDisk {
			share.Addresses = b.Addresses(r, name, id.Short())
		}
		share.Addresses = append(share.Addresses, byName...)
		if b.Kind == OnDisk {
			share.Addresses = append(share.Addresses, path.Join(r.Path, "latest"))
		}
		alarms, err := b.Alarms(r)
		if i := slices.IndexFunc(alarms, func(a model.Alarm) bool { return a.Kind == model.MassChange }); i >= 0 {
			share.BeforeMassChange = alarms[i].Snapshot
		} else {
			share.alarmsErr = err
		}
		share.BeforeAttack = model.BeforeAttack(alarms)
		share.Locations = func(context.Context) []Location {
			return []Location{{Appliance: string(b.Kind), Pool: b.Location, Store: b.Store(r)}}
		}
		browser.Shares = append(browser.Shares, share)
	}
	return browser
}
