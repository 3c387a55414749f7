package s3

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/minio/minio-go/v7"

	"btrmesh/vault/backend"
)

// Errors of AsOf and Revive.
var (
	ErrNotVersioned = errors.New("the bucket does not keep earlier versions, because versioning is not enabled")
	ErrNoVaultThen  = errors.New("the bucket held no vault at that time")
)

// version is one entry in the history of a file. The zero value stands for a file that does not exist.
type version struct {
	id           string
	created      time.Time // by the server's clock
	exists       bool      // false for a delete marker
	isLatest     bool
	size         int64
	etag         string
	storageClass string
}

// history reduces the versions of one file to the two that matter.
type history struct {
	file         backend.Handle
	then, latest version
}

// add takes the next version in the listing. S3 lists the newest first, but some servers do the opposite. The order
// decides between versions of the same second.
func (h *history) add(v version, at time.Time) {
	isOldestFirst := !h.latest.isLatest
	if v.isLatest {
		h.latest = v
	}
	isNewer := v.created.After(h.then.created) || (v.created.Equal(h.then.created) && isOldestFirst)
	if isNewer && !v.created.After(at) {
		h.then = v
	}
}

// timeline reads the state of a vault at an earlier time.
//
// It uses only times that the server assigned. A time in an object's metadata would let an attacker backdate a file.
type timeline struct {
	bucket     *Bucket
	at         time.Time
	idsAreTime bool // see timeInVersionID
}

// timelineAt fails with ErrNotVersioned if the server lists no versions, and with ErrNoVaultThen unless the config file existed at
// the given time.
func (b *Bucket) timelineAt(ctx context.Context, at time.Time) (timeline, error) {
	line := timeline{bucket: b, at: at, idsAreTime: true}
	// One ID could look like a time by chance, but not those of all these files.
	for _, kind := range []backend.Kind{backend.Config, backend.Key} {
		err := b.list(ctx, kind, allVersions, func(_ backend.Handle, info minio.ObjectInfo) error {
			_, isTime := timeInVersionID(info.VersionID)
			line.idsAreTime = line.idsAreTime && (isTime || info.VersionID == "null")
			return nil
		})
		if isNotImplemented(err) {
			return timeline{}, ErrNotVersioned
		}
		if err != nil {
			return timeline{}, err
		}
	}
	var config history
	var oldest time.Time
	err := b.list(ctx, backend.Config, allVersions, func(_ backend.Handle, info minio.ObjectInfo) error {
		v := line.versionOf(info)
		config.add(v, at)
		if v.exists && (oldest.IsZero() || v.created.Before(oldest)) {
			oldest = v.created
		}
		return nil
	})
	switch {
	case err != nil:
		return timeline{}, err
	case config.then.exists:
		return line, nil
	case oldest.IsZero():
		return timeline{}, fmt.Errorf("%w: it has no version of the config file", ErrNoVaultThen)
	case at.Before(oldest):
		return timeline{}, fmt.Errorf("%w: its oldest version is from %s", ErrNoVaultThen, oldest.UTC().Format(time.RFC3339))
	}
	return timeline{}, fmt.Errorf("%w: the config file was deleted at %s", ErrNoVaultThen, config.then.created.UTC().Format(time.RFC3339))
}

func (l timeline) versionOf(info minio.ObjectInfo) version {
	v := version{
		id: info.VersionID, created: info.LastModified, exists: !info.IsDeleteMarker, isLatest: info.IsLatest,
		size: info.Size, etag: info.ETag, storageClass: info.StorageClass,
	}
	if created, ok := timeInVersionID(info.VersionID); ok && l.idsAreTime {
		v.created = created
	}
	return v
}

// walk visits the history of each file of a kind. It holds one history at a time.
func (l timeline) walk(ctx context.Context, kind backend.Kind, visit func(history) error) error {
	var current history
	started := false
	err := l.bucket.list(ctx, kind, allVersions, func(h backend.Handle, info minio.ObjectInfo) error {
		if started && h.Path() < current.file.Path() {
			return failf(backend.ErrUnavailable, "%s does not list versions in the order of their keys", l.bucket.location.Host)
		}
		if started && h != current.file {
			if err := visit(current); err != nil {
				return err
			}
			current = history{}
		}
		started = true
		current.file = h
		current.add(l.versionOf(info), l.at)
		return nil
	})
	if err != nil || !started {
		return err
	}
	return visit(current)
}

// timeInVersionID decodes a version ID of SeaweedFS, whose first half counts down in nanoseconds. That server resets
// LastModified whenever a lock is renewed, so only the ID tells when a version was created.
func timeInVersionID(id string) (time.Time, bool) {
	const length = 32
	if len(id) != length {
		return time.Time{}, false
	}
	countdown, err := strconv.ParseUint(id[:length/2], 16, 63)
	if err != nil {
		return time.Time{}, false
	}
	created := time.Unix(0, math.MaxInt64-int64(countdown))
	isPlausible := created.Year() >= 2025 && created.Before(time.Now().Add(maxClockSkew))
	return created, isPlausible
}

// lastingKinds lists the kinds of file other than locks. Each refers only to those before it.
func lastingKinds() []backend.Kind {
	return []backend.Kind{backend.Pack, backend.Index, backend.Snapshot, backend.Key, backend.Config}
}

// allKinds lists every kind of file, with the config last.
func allKinds() []backend.Kind { return slices.Insert(lastingKinds(), 0, backend.Lock) }
