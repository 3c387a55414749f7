// Package drills rehearses an owner's bad days with real daemons on real btrfs. The drills know only the
// command line and the files on disk. docs/development/drills.md explains how to run and extend them.
package drills
