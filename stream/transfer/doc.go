// Package transfer moves the data of one run. It splits the raw stream into numbered chunks, sends
// them over several data connections and reorders them on the target.
//
//	source   Feed.Write → submit ─→ Source.take → Feed.packed → Paced ─→ connection
//	target   connection ─→ Target.Receive → insert ─→ Target.Next
//
// The source keeps a chunk until the target acknowledges it (Source.Acknowledge → Feed.trim), and
// resends it if its connection ends first. The caller opens the connections and carries all control
// messages.
package transfer
