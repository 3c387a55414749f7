// Package install tests the daemon as a service: its start, signals, privileges and socket.
package install
