// Package rest stores a vault on a server that speaks version 2 of restic's REST protocol: a stock server, or the
// appliance of a friend (package host).
//
//	POST   /?create=true    prepare a repository
//	GET    /KIND/           list files as JSON
//	HEAD   /KIND/NAME       size of a file; the config file is /config
//	GET    /KIND/NAME       read it, or the range that the Range header names
//	POST   /KIND/NAME       create it; a server may refuse to overwrite
//	DELETE /KIND/NAME
//
// A friend's appliance adds the parameter and the headers below. Stock servers are never sent them.
package rest

import "errors"

// ErrDiskFull accompanies backend.ErrFull if a larger quota would not help. Its text is the value of HeaderReason.
var ErrDiskFull = errors.New("the host's disk is full")

// ReasonReadOnly is the value of HeaderReason for backend.ErrReadOnly.
const ReasonReadOnly = "the host's disk is read-only"

// MediaType selects listings with sizes.
const MediaType = "application/vnd.x.restic.rest.v2"

// Entry is an element of a listing.
type Entry struct {
	Name string `json:"name"`
	Size int64  `json:"size"`
}

// Additions of a friend's appliance.
const (
	// ParamAsOf is a time in RFC 3339. Reads then see the files of that time, and "POST /" makes them current again.
	ParamAsOf = "as-of"

	HeaderQuota    = "Btrmesh-Quota"     // bytes
	HeaderUsed     = "Btrmesh-Used"      // bytes, including deleted files
	HeaderFree     = "Btrmesh-Free"      // bytes that the host's disk can take; a host may omit it
	HeaderMinKeep  = "Btrmesh-Min-Keep"  // seconds for which deleted files are kept
	HeaderInMemory = "Btrmesh-In-Memory" // "true" if a restart of the host would erase the vault
	HeaderReason   = "Btrmesh-Reason"    // of a refusal, because the answer to HEAD has no body
	// TrailerCorrupt ends a body early because the host's disk cannot read this file.
	TrailerCorrupt = "Btrmesh-Corrupt"
)
