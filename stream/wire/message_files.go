package wire

// A KindFiles stream carries one request to read from a replica. The engine defines the contents of
// the request and the response.
//
//	reader  data      the request
//	holder  data      empty, to accept the stream
//	holder  data…     the response, ended by closing the stream or by a refusal
//	reader  credit…   as it consumes the response, and as a keep-alive
//
// Credits let the reader always drain the stream. A paused download would otherwise use up the
// flow-control window of the control connection, which runs and gossip also need.

// Limits of a KindFiles stream.
const (
	MaxFileData = maxBody // bytes in one FileData
	FileWindow  = 64      // FileData messages of the response that may be unconsumed
)

// FileData is a request or part of a response.
type FileData struct {
	Bytes []byte `cbor:"1,keyasint"`
}

// FileCredit reports how many more FileData messages the reader has consumed.
type FileCredit struct {
	Messages uint16 `cbor:"1,keyasint"`
}

func (FileData) frameType() frameType   { return typeFileData }
func (FileCredit) frameType() frameType { return typeFileCredit }

// Check validates the decoded fields.
func (d FileData) Check() error { return Within("data", len(d.Bytes), MaxFileData) }

// Check validates the decoded fields.
func (c FileCredit) Check() error { return Within("credit", int(c.Messages), FileWindow) }
