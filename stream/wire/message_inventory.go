package wire

// InventoryRequest asks a member for one page of the report on its disks and tasks.
type InventoryRequest struct {
	Token  uint64 `cbor:"1,keyasint"` // from the previous page; 0 asks for a new report
	Offset uint64 `cbor:"2,keyasint"` // bytes already received

	Recent bool   `cbor:"3,keyasint,omitempty"` // the report of a recent scan will do
	Have   uint64 `cbor:"4,keyasint,omitempty"` // with Recent, the version that the sender has
}

// InventoryPage is a part of an encoded report.
type InventoryPage struct {
	Data  []byte `cbor:"1,keyasint"`
	Token uint64 `cbor:"2,keyasint"` // requests the next page; 0 on the last

	// These answer a request for a recent report, on the first page.
	AgeMillis uint32 `cbor:"3,keyasint,omitempty"` // from the start of the scan to the request
	Unchanged bool   `cbor:"4,keyasint,omitempty"` // the sender of the request has this version, so Data is empty
}

// Check accepts every request.
func (InventoryRequest) Check() error { return nil }

// Check accepts every page; the size of an answer limits it.
func (InventoryPage) Check() error { return nil }

// WatchRequest asks a member to answer when its report no longer has a version. It replaces the sender's
// previous request.
type WatchRequest struct {
	Version uint64 `cbor:"1,keyasint"`
}

// WatchResult ends a watch.
type WatchResult struct {
	Changed bool `cbor:"1,keyasint"` // otherwise the member cannot vouch for the version any longer
}

// Check accepts every request.
func (WatchRequest) Check() error { return nil }

// Check accepts every result.
func (WatchResult) Check() error { return nil }
