// Package lab runs appliances with real daemons, each in a network namespace and with a btrfs pool on a loop
// device. It needs root. Relative paths assume a test package directly below the directory test.
//
// Helpers that return no error fail the test instead.
package lab
