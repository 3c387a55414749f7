// Package test checks the source tree and the manual: import layers, links and quoted messages. The packages
// below it test whole appliances, and are named after the owner's jobs.
package test
