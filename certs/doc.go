// Package certs implements appliance identity and mesh membership. It provides identity
// keys and the IDs derived from them, mutually authenticated TLS configurations,
// invites for pairing, and signed membership records.
//
// A [Record] is a signed statement that founds a mesh, or admits, revokes or describes
// an appliance. Its issuer is the appliance that signed it, and its subject is the
// appliance it concerns. The issuer of an admission is the subject's sponsor.
//
// A [RecordSet] is the union of all records received. [Fold] computes the [Membership]
// from a set and this appliance's local overrides, its [Rulings]. [Brake] guards
// against mass revocation by holding revocations for an operator's approval.
//
// No decision depends on the wall clock. Certificates are valid from 1970 to 9999 and
// only their public key is used; times in records are informational. The key file is
// the only file that this package reads or writes. All types are safe for concurrent
// use, except a [RecordSet] while records are being added.
package certs
