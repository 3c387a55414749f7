// Package control defines the local API of an appliance: its JSON types, the daemon's Unix socket server and
// the client that the command line uses. It contains no replication logic; the engine registers a handler for
// each Route.
//
// A response is one JSON object, or one per line for a stream, with the fields schema, kind, appliance, time,
// and item or items. Field names include their unit, times are RFC 3339 UTC, and unknown values are omitted.
// Within a schema version, fields are only added.
package control
