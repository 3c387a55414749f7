package fileapi

import (
	"context"
	"io"
)

// Attachment describes a download. It is sent in HTTP headers, and the body is the content.
type Attachment struct {
	Name      string `json:"-"`
	SizeBytes int64  `json:"-"` // -1 for an archive
	Snapshot  string `json:"-"`
	Version   string `json:"-"` // identifies the content of a regular file; empty for an archive
	// WarningLines has one line for each warning that is known at the start, such as a nested subvolume that is
	// left empty. An archive ends with a file that has all warnings. It is text so that the type stays comparable.
	WarningLines string `json:"-"`
}

// Resumer is a writer of a download that may lack only the rest of a regular file.
type Resumer interface {
	// Have returns the number of bytes that are not to be written.
	Have() int64
}

// Downloader calls start once and writes the requested content to the result.
type Downloader func(ctx context.Context, req DownloadFile, start func(Attachment) io.Writer) error
