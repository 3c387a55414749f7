// Package guides tests the commands and output that the manual shows.
package guides
