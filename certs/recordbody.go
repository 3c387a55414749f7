package certs

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"
)

// GenesisBody is the body of a genesis record. It identifies the founder of the mesh.
type GenesisBody struct {
	Founder ID
	Key     ed25519.PublicKey
	Name    string // the founder's name at the time
}

// AdmitBody is the body of an admit record, which adds the subject to the mesh.
type AdmitBody struct {
	Subject ID
	Key     ed25519.PublicKey // the subject's public key
	Name    string            // the subject's name at the time
}

// RevokeBody is the body of a revoke record, which removes the subject permanently.
type RevokeBody struct {
	Subject ID
	Reason  Reason
	Keeps   []RecordHash // admissions signed by the subject that remain valid, sorted
}

// Description is the information that an appliance publishes about itself. The
// description with the highest Seq supersedes the others. It grants no permissions.
type Description struct {
	Seq         uint64
	Name        string
	Addresses   []string // host:port, at most 16 of at most 255 bytes each
	Version     string   // btrmesh version; printable ASCII, at most 64 bytes
	ProtocolMin uint16
	ProtocolMax uint16   // at least ProtocolMin
	Instance    [16]byte // random for each daemon start; distinguishes two machines that share a key
}

// Limits on record bodies.
const (
	maxAddresses   = 16
	maxAddressSize = 255 // bytes
	maxVersionSize = 64  // bytes
	keepsPerRecord = 24  // as many as fit into maxRecordSize
)

// clone returns a body that shares no memory with b.
func (b AdmitBody) clone() AdmitBody {
	b.Key = bytes.Clone(b.Key)
	return b
}

func (b GenesisBody) clone() GenesisBody {
	b.Key = bytes.Clone(b.Key)
	return b
}

func (b RevokeBody) clone() RevokeBody {
	b.Keeps = slices.Clone(b.Keeps)
	return b
}

func (d Description) clone() Description {
	d.Addresses = slices.Clone(d.Addresses)
	return d
}

func (b RevokeBody) check(issuer ID) error {
	switch {
	case b.Subject.IsZero():
		return errors.New("no subject")
	case b.Reason == 0:
		return errors.New("no reason")
	case b.Reason == Left && b.Subject != issuer:
		return fmt.Errorf("%s cannot leave on behalf of %s", issuer.Short(), b.Subject.Short())
	case !slices.IsSortedFunc(b.Keeps, RecordHash.Compare):
		return errors.New("preserved admissions are not sorted")
	}
	return nil
}

func (d Description) check() error {
	if err := CheckName(d.Name); err != nil {
		return err
	}
	if len(d.Addresses) > maxAddresses {
		return fmt.Errorf("%d addresses, the maximum is %d", len(d.Addresses), maxAddresses)
	}
	for _, a := range d.Addresses {
		if err := CheckAddress(a); err != nil {
			return err
		}
	}
	if d.ProtocolMin > d.ProtocolMax {
		return fmt.Errorf("invalid protocol range %d to %d", d.ProtocolMin, d.ProtocolMax)
	}
	return checkVersion(d.Version)
}

func checkVersion(version string) error {
	if len(version) > maxVersionSize {
		return fmt.Errorf("version of %d bytes, the maximum is %d", len(version), maxVersionSize)
	}
	for i := range len(version) {
		if c := version[i]; c < ' ' || c > '~' {
			return fmt.Errorf("version %q is not printable ASCII", version)
		}
	}
	return nil
}
