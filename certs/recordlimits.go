package certs

import "fmt"

// Size limits of a [RecordSet]. A mesh of 1000 appliances has about 2000 records of 300
// bytes. One issuer may fill at most a quarter of the set, which leaves room for the
// others. The last quarter is reserved for revocations, and each issuer gets only a
// small part of it, so an issuer that floods the set can still be revoked.
const (
	maxIssuerRecords = 4096    // records per issuer
	maxIssuerBytes   = 1 << 20 // bytes per issuer
	maxSetBytes      = 4 << 20 // total bytes
	reserveBytes     = 1 << 20 // the part of the total reserved for revocations
	maxIssuerReserve = 64 << 10
	maxWaitingBytes  = 256 << 10 // bytes of records whose issuer is unknown
)

// IntakeError reports that a set rejected records because it reached a size limit.
type IntakeError struct {
	Issuer ID
	Limit  string // "records of one issuer", "bytes of one issuer" or "bytes in all"
	Max    int    // the value of the limit
}

// Error implements error.
func (e *IntakeError) Error() string {
	return fmt.Sprintf("add records from %s: more than %d %s", e.Issuer.Short(), e.Max, e.Limit)
}

// MeshError reports that a record belongs to another mesh.
type MeshError struct {
	Got  MeshID
	Want MeshID // zero if the set has no mesh yet and the record is not a genesis record
}

// Error implements error.
func (e *MeshError) Error() string {
	if e.Want.IsZero() {
		return fmt.Sprintf("add record for mesh %s: the genesis record is missing", e.Got.Short())
	}
	return fmt.Sprintf("add record: belongs to mesh %s instead of %s", e.Got.Short(), e.Want.Short())
}

// usage is the space that one issuer occupies in a set.
type usage struct {
	records  int
	bytes    int
	reserved int // bytes charged to the revocation reserve
}

// charge returns the usage after adding a record of size bytes to a set that holds
// total bytes. replaced is the size of the record it supersedes, or 0. If the record
// would exceed a limit, charge also returns that limit's name and value.
func (u usage) charge(kind RecordKind, size, replaced, total int) (after usage, limit string, maximum int) {
	if replaced == 0 {
		u.records++
	}
	u.bytes += size - replaced
	total += size - replaced
	switch {
	case u.records > maxIssuerRecords:
		return u, "records of one issuer", maxIssuerRecords
	case u.bytes > maxIssuerBytes:
		return u, "bytes of one issuer", maxIssuerBytes
	case total <= maxSetBytes-reserveBytes:
		return u, "", 0
	}
	u.reserved += size
	if kind != Revoke || u.reserved > maxIssuerReserve || total > maxSetBytes {
		return u, "bytes in all", maxSetBytes
	}
	return u, "", 0
}
