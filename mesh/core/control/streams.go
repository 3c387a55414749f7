package control

// Streams describes the network traffic of a run on the sending side.
type Streams struct {
	MetaOutBytes  int64   `json:"meta_out_bytes"`
	MetaInBytes   int64   `json:"meta_in_bytes"`
	DataOutBytes  int64   `json:"data_out_bytes"`
	Lanes         uint32  `json:"lanes,omitempty"`     // most data connections open at once
	Transport     string  `json:"transport,omitempty"` // quic or tcp
	LanesReplaced uint32  `json:"lanes_replaced,omitempty"`
	LanesReason   string  `json:"lanes_reason,omitempty"`
	WireBytes     int64   `json:"wire_bytes,omitempty"` // including overhead and retransmissions
	Chunks        Chunks  `json:"chunks,omitzero"`
	Codec         string  `json:"codec,omitempty"`
	Ratio         float64 `json:"ratio,omitempty"` // stream bytes per byte sent
}

// Chunks counts the chunks of a stream by compression level.
type Chunks struct {
	Raw     int64 `json:"raw"`
	Fastest int64 `json:"fastest"`
	Default int64 `json:"default"`
}

// Streams returns the traffic figures of r.
func (r Run) Streams() *Streams {
	s := &Streams{
		MetaOutBytes: r.MetaOutBytes, MetaInBytes: r.MetaInBytes, DataOutBytes: r.DataBytes,
		Lanes: r.Lanes, Transport: r.LaneKind, LanesReplaced: r.LanesReplaced, LanesReason: r.LanesWhy,
		WireBytes: r.WireBytes, Chunks: r.Chunks, Codec: "zstd",
	}
	if r.DataBytes > 0 {
		s.Ratio = float64(r.StreamBytes) / float64(r.DataBytes)
	}
	return s
}
