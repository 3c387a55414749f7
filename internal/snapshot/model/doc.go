// Package model defines what every feature knows about a snapshot: its identity, its position in the
// history, its condition, its nested parts and its pins. It does no I/O and formats no message.
//
// Package catalog reads these values from a pool. Health, retention, restores and listings decide from
// them, and never from task names or from the clock.
package model
