// Package openfiles reports the progress of a search for open files. The search tests every file of a share, which
// can take minutes. Its context carries the receiver, so a command follows all searches that it causes.
package openfiles

import (
	"context"
	"fmt"
)

// ReportEvery is the number of files between two reports.
const ReportEvery = 1000

// Checked is the number of files that a search has tested. The total is unknown, because counting it costs as many reads.
type Checked int64

// String describes the progress for people.
func (n Checked) String() string { return fmt.Sprintf("looking for open files, %d checked", int64(n)) }

// Receiver is called on the goroutine of the search, which holds no lease meanwhile.
type Receiver func(share string, files Checked)

type receiverKey struct{}

// WithProgress returns a context whose searches report to receive.
func WithProgress(ctx context.Context, receive Receiver) context.Context {
	return context.WithValue(ctx, receiverKey{}, receive)
}

// Counter returns the function that a search calls after each file.
func Counter(ctx context.Context, share string) func() {
	receive, isFollowed := ctx.Value(receiverKey{}).(Receiver)
	var files Checked
	return func() {
		files++
		if isFollowed && files%ReportEvery == 0 {
			receive(share, files)
		}
	}
}
