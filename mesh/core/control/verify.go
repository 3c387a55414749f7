package control

import "btrmesh/internal/problem"

// Verify checks copies, or attaches to the same check in progress. For a local share, it has every place read its copy and compare
// it with the share. A local replica is compared too, if its source is online. In a pool, all older snapshots are read as well.
type Verify struct {
	Share  string `json:"share,omitempty"`  // a share or a replica; empty means all of both
	Deep   *bool  `json:"deep,omitempty"`   // nil means true; false checks only the records of a local replica
	Cancel bool   `json:"cancel,omitempty"` // stop the running verification, repair or restore test instead
	VerifyScope
}

// Verified is the progress of Verify. The last item of its stream has the copies. Error is that of a damaged copy, or else of the
// first that was not verified.
type Verified struct {
	Operation
	Copies []VerifiedCopy `json:"copies,omitempty"`
}

// VerifiedCopy is the result for one share, with its nested subvolumes, in one place.
type VerifiedCopy struct {
	Share     string         `json:"share"` // or the address of a replica
	Appliance string         `json:"appliance"`
	Pool      string         `json:"pool"`
	Proof     Proof          `json:"proof"`
	Verified  *Verification  `json:"verified,omitempty"` // if it has passed
	Error     *problem.Error `json:"error,omitempty"`    // if it is damaged or unknown
}

// Proof is what a verification says about a copy.
type Proof string

// The kinds of Proof.
const (
	ProofPassed  Proof = "passed"
	ProofDamaged Proof = "damaged"
	ProofAway    Proof = "away"    // its place is away on purpose, so it was not read
	ProofUnknown Proof = "unknown" // it could not be verified
)

// Verification is the result of a successful verification. Its counts include the nested replicas.
type Verification struct {
	Snapshots int64  `json:"snapshots"`           // read-only, with the UUIDs that were recorded
	Compared  string `json:"compared,omitempty"`  // snapshot whose contents match the source
	ReadBytes int64  `json:"read_bytes,omitzero"` // from all snapshots
	Tested    string `json:"tested,omitempty"`    // older snapshot that was restored and read instead
	// Altered lists older snapshots that changed after they were received, or whose damage a repair has accepted.
	Altered []Condition `json:"spoilt,omitempty"`
	Repair  Repair      `json:"repair,omitzero"` // zero if nothing was repaired
	// Nested lists the replicas of nested subvolumes that were included.
	Nested []NestedVerification `json:"nested,omitempty"`
}

// NestedVerification is the result for the replica of a nested subvolume.
type NestedVerification struct {
	Replica  string `json:"replica"`
	Compared string `json:"compared,omitempty"`
	Repair   Repair `json:"repair,omitzero"`
}

// VerifyScope limits a verification or repair. By default it covers each nested subvolume that a restore would return.
type VerifyScope struct {
	NoNested bool `json:"no_nested,omitempty"` // cover only the given share or replica
}

// Repair counts the data that was replaced with the source's.
type Repair struct {
	Files        int64 `json:"files"`
	FetchedBytes int64 `json:"fetched_bytes"`
}

// RepairReplica verifies a local replica and commits a corrected copy of its newest snapshot if that is
// damaged. It attaches to a repair in progress. Verify.Cancel stops it.
type RepairReplica struct {
	Replica string `json:"-" query:"replica"`
	VerifyScope
}
