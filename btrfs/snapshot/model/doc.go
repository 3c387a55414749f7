// Package model defines what every feature knows about a snapshot: its identity, its position in the
// history, its condition, its nested parts and its pins. It does no I/O and formats no message.
//
// Package catalog reads these values from a pool. Health, retention, restores and listings decide from
// them, and never from task names or from the clock.
//
// One comparison orders states. Compare returns same, older, newer, diverged or unordered, from origins, sequences and
// forks. Only a same or newer copy can replace another. For a holder that reports no sequence, Inventory.Position uses the
// source's record of the snapshot. A restore also uses the order in which a place committed its snapshots (Commits).
//
// A merged list proves no order. Merge has to place diverged snapshots too. A restore takes the last one, and
// Finder.otherTips names every tip that this one does not cover.
//
// Epochs tell a clone from its original. Both have the same subvolumes and sequences. A random ID names each period in which
// a daemon has a pool open, and a snapshot lists the last 32 that led to it (Epochs). Two histories that assign one sequence
// to different epochs have diverged. A run that finds an unknown newest snapshot in its place also starts an epoch, for
// images that include memory.
package model
