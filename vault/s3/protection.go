package s3

import (
	"context"
	"encoding/xml"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/lifecycle"

	"btrmesh/vault/backend"
)

// Versioning is the versioning state of a bucket.
type Versioning string

// The versioning states.
const (
	VersioningUnknown   Versioning = "unknown"
	VersioningOff       Versioning = "off"
	VersioningSuspended Versioning = "suspended"
	VersioningEnabled   Versioning = "enabled"
)

// LockMode is the Object Lock mode that a bucket gives to new objects.
type LockMode string

// The lock modes.
const (
	LockUnknown    LockMode = "unknown"
	LockNone       LockMode = "none"       // no Object Lock, or no default retention
	LockGovernance LockMode = "governance" // a special permission overrides the lock
	LockCompliance LockMode = "compliance"
)

// Answer is the result of a question that the server may refuse to answer.
type Answer string

// The answers.
const (
	Unknown Answer = "unknown"
	No      Answer = "no"
	Yes     Answer = "yes"
)

// Reason says why a bucket does or does not resist an attacker who has its credentials.
type Reason string

// The reasons. Only the first three mean that the bucket resists.
const (
	ReasonComplianceLock      Reason = "compliance-lock"
	ReasonGovernanceLock      Reason = "governance-lock" // and the credentials cannot override it
	ReasonCannotDelete        Reason = "cannot-delete-versions"
	ReasonCanDelete           Reason = "can-delete-versions"
	ReasonVersioningOff       Reason = "versioning-off"
	ReasonVersioningSuspended Reason = "versioning-suspended"
	ReasonUnknown             Reason = "unknown"
)

const (
	day = 24 * time.Hour

	// probePath names the object with which the package tries out the server. restic ignores it.
	probePath = "btrmesh-probe"
)

// Protection describes how a bucket preserves deleted and overwritten files.
type Protection struct {
	Versioning        Versioning `json:"versioning"`
	Lock              LockMode   `json:"lock"`
	LockDays          int        `json:"lock_days"`           // the default retention; 0 without one
	CanDeleteVersions Answer     `json:"can_delete_versions"` // with these credentials, including by overriding a governance lock
	Lifecycle         Lifecycle  `json:"lifecycle"`
}

// Lifecycle summarizes the lifecycle rules that apply to the vault.
type Lifecycle struct {
	IsKnown         bool `json:"is_known"`
	NoncurrentDays  int  `json:"noncurrent_days"`  // after which deleted files are gone; 0 if they are kept, and billed, forever
	ExpiresCurrent  bool `json:"expires_current"`  // a rule deletes files that the vault still needs
	ArchivesCurrent bool `json:"archives_current"` // a rule moves such files to a class that cannot be read
}

// ResistsRoot reports whether deleted files remain recoverable after an attacker has used the source's credentials.
// Without a lock, that also requires that they cannot change the bucket's settings, which has no harmless test.
func (p Protection) ResistsRoot() (bool, Reason) {
	switch {
	case p.Versioning == VersioningOff:
		return false, ReasonVersioningOff
	case p.Versioning == VersioningSuspended:
		return false, ReasonVersioningSuspended
	case p.CanDeleteVersions == Yes:
		return false, ReasonCanDelete
	case p.Lock == LockCompliance:
		return true, ReasonComplianceLock
	case p.CanDeleteVersions == No && p.Lock == LockGovernance:
		return true, ReasonGovernanceLock
	case p.CanDeleteVersions == No:
		return true, ReasonCannotDelete
	}
	return false, ReasonUnknown
}

// RenewEvery returns how often to call RenewLocks, or 0 if the bucket has no default retention. At this interval,
// every file stays locked for at least three quarters of the retention.
func (p Protection) RenewEvery() time.Duration { return time.Duration(p.LockDays) * day / 4 }

// Protection examines the bucket with up to seven requests. A fact that the credentials may not read is unknown.
// In a versioned bucket it uploads a tiny object and tries to delete that version; it touches no file of the vault.
func (b *Bucket) Protection(ctx context.Context) (Protection, error) {
	var p Protection
	var err error
	p.Versioning, err = b.versioning(ctx)
	if err != nil && !isUnanswered(err) {
		return Protection{}, err
	}
	p.Lock, p.LockDays, err = b.defaultLock(ctx)
	if err != nil && !isUnanswered(err) {
		return Protection{}, err
	}
	p.Lifecycle, err = b.lifecycle(ctx)
	if err != nil && !isUnanswered(err) {
		return Protection{}, err
	}
	p.CanDeleteVersions = Unknown
	if p.Versioning == VersioningEnabled || p.Versioning == VersioningUnknown {
		p.CanDeleteVersions, err = b.canDeleteVersions(ctx, p.Lock)
		if errors.Is(err, ErrNotVersioned) {
			p.Versioning = VersioningOff
			err = b.hideProbe(ctx)
		}
		if err != nil {
			return Protection{}, err
		}
	}
	return p, nil
}

// isUnanswered reports whether the server accepted the credentials but declined the request.
func isUnanswered(err error) bool { return hasCode(err, "AccessDenied", "MethodNotAllowed") }

func (b *Bucket) versioning(ctx context.Context) (Versioning, error) {
	var config minio.BucketVersioningConfiguration
	err := b.do(ctx, "read the versioning state", func(ctx context.Context) (err error) {
		config, err = b.client.GetBucketVersioning(ctx, b.location.Bucket)
		return err
	})
	switch {
	case err != nil && !isNotImplemented(err):
		return VersioningUnknown, err
	case config.Enabled():
		return VersioningEnabled, nil
	case config.Suspended():
		return VersioningSuspended, nil
	}
	return VersioningOff, nil
}

func (b *Bucket) defaultLock(ctx context.Context) (lock LockMode, days int, err error) {
	const maxDays = 100 * 365 // S3's limit
	var mode *minio.RetentionMode
	var period *uint
	var unit *minio.ValidityUnit
	err = b.do(ctx, "read the Object Lock configuration", func(ctx context.Context) (err error) {
		_, mode, period, unit, err = b.client.GetObjectLockConfig(ctx, b.location.Bucket)
		return err
	})
	if err != nil && !isNotImplemented(err) && !hasCode(err, "ObjectLockConfigurationNotFoundError", "NoSuchObjectLockConfiguration") {
		return LockUnknown, 0, err
	}
	if mode == nil || !mode.IsValid() || period == nil || *period == 0 {
		return LockNone, 0, nil
	}
	days = int(min(*period, maxDays))
	if *unit == minio.Years {
		days = min(days*365, maxDays)
	}
	if *mode == minio.Compliance {
		return LockCompliance, days, nil
	}
	return LockGovernance, days, nil
}

func (b *Bucket) lifecycle(ctx context.Context) (Lifecycle, error) {
	var config *lifecycle.Configuration
	var transitions struct { // minio-go keeps only the last one of each rule
		Rules []struct {
			Classes []string `xml:"Transition>StorageClass"`
		} `xml:"Rule"`
	}
	err := b.do(ctx, "read the lifecycle rules", func(ctx context.Context) (err error) {
		config, err = b.client.GetBucketLifecycle(ctx, b.location.Bucket)
		if x, ok := ctx.Value(exchangeKey{}).(*exchange); ok && err == nil {
			return xml.Unmarshal(x.document, &transitions)
		}
		return err
	})
	switch {
	case hasCode(err, "NoSuchLifecycleConfiguration"), isAbsentSetting(err):
		return Lifecycle{IsKnown: true}, nil
	case isNotImplemented(err): // the provider may have rules of its own kind
		return Lifecycle{}, nil
	case err != nil:
		return Lifecycle{}, err
	}
	summary := Lifecycle{IsKnown: true}
	for i, rule := range config.Rules {
		if !b.location.isSubjectTo(rule) {
			continue
		}
		days := int(rule.NoncurrentVersionExpiration.NoncurrentDays)
		if days > 0 && (summary.NoncurrentDays == 0 || days < summary.NoncurrentDays) {
			summary.NoncurrentDays = days
		}
		if !rule.Expiration.IsDaysNull() || !rule.Expiration.IsDateNull() {
			summary.ExpiresCurrent = true
		}
		if slices.ContainsFunc(transitions.Rules[i].Classes, isArchiveClass) {
			summary.ArchivesCurrent = true
		}
	}
	return summary, nil
}

// isArchiveClass reports whether the objects of a storage class must be restored before they can be read.
func isArchiveClass(class string) bool {
	return slices.Contains([]string{"GLACIER", "DEEP_ARCHIVE", "COLDARCHIVE", "DEEPCOLDARCHIVE"}, strings.ToUpper(class))
}

// isSubjectTo reports whether a rule can apply to a file of the vault. Those files have no tags.
func (l Location) isSubjectTo(rule lifecycle.Rule) bool {
	filter := rule.RuleFilter
	if rule.Status != "Enabled" || !filter.Tag.IsEmpty() || len(filter.And.Tags) > 0 {
		return false
	}
	prefix := rule.Prefix + filter.Prefix + filter.And.Prefix // at most one is set
	for _, kind := range lastingKinds() {
		directory := l.key(string(kind))
		if strings.HasPrefix(directory, prefix) || strings.HasPrefix(prefix, directory+"/") {
			return true
		}
	}
	return false
}

func (b *Bucket) putProbe(ctx context.Context) (object, error) {
	version, err := b.put(ctx, probePath, []byte("btrmesh tests the protection of this bucket.\n"))
	return object{path: probePath, version: version}, err
}

// hideProbe leaves the probe to the lifecycle rule for noncurrent versions.
func (b *Bucket) hideProbe(ctx context.Context) error {
	err := b.remove(ctx, probePath, minio.RemoveObjectOptions{})
	if isUnanswered(err) {
		return nil
	}
	return err
}

// canDeleteVersions fails with ErrNotVersioned if the server accepts no version ID, although it has returned one. Cloudflare R2 does so.
func (b *Bucket) canDeleteVersions(ctx context.Context, lock LockMode) (Answer, error) {
	probe, err := b.putProbe(ctx)
	if isUnanswered(err) || errors.Is(err, backend.ErrFull) {
		return Unknown, nil
	}
	if err != nil {
		return Unknown, err
	}
	if probe.version == "" || probe.version == "null" { // the bucket did not keep a version
		return Unknown, b.hideProbe(ctx)
	}
	// A lock is reported as AccessDenied by S3 and as InvalidRequest by MinIO.
	isRefused := func(err error) bool {
		return isUnanswered(err) || hasCode(err, "InvalidRequest", "InvalidArgument", "ObjectLocked")
	}
	err = b.remove(ctx, probePath, minio.RemoveObjectOptions{VersionID: probe.version})
	if isNotImplemented(err) {
		return Unknown, ErrNotVersioned
	}
	if isRefused(err) && lock != LockNone {
		err = b.remove(ctx, probePath, minio.RemoveObjectOptions{VersionID: probe.version, GovernanceBypass: true})
	}
	switch {
	case isRefused(err):
		return No, b.hideProbe(ctx)
	case err != nil:
		return Unknown, err
	}
	return Yes, nil
}
