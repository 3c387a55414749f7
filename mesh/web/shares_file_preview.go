package web

import (
	"context"
	"io"
	"net/http"

	"btrmesh/files/fileapi"
	"btrmesh/files/preview"
)

// The routes of previews, and the picture that stands in for a missing one.
const (
	thumbnailPath = "/files/thumbnail"
	exactPath     = "/files/exact-thumbnail"
	picturePath   = "/files/picture"
	viewPath      = "/files/view"
	noPreviewPath = "/no-preview.svg"
)

// IsPicture reports whether l is named like a picture. It does not know whether l is a regular file.
func (l location) IsPicture() bool { return preview.KindOf(l.Path) == preview.KindPicture }

// ThumbnailURL returns the address of a small copy of the picture at l.
func (l location) ThumbnailURL() string { return l.URL(thumbnailPath) }

// versionPicture is a picture that the owner compares with its other versions.
type versionPicture struct{ location }

// AsVersion returns l with a thumbnail that cannot show another version.
func (l location) AsVersion() versionPicture { return versionPicture{l} }

// ThumbnailURL is like that of a location.
func (v versionPicture) ThumbnailURL() string { return v.URL(exactPath) }

// PictureURL returns the address of a copy of the picture at l that fills a screen.
func (l location) PictureURL() string { return l.URL(picturePath) }

// ViewURL returns the page that shows the file at l.
func (l location) ViewURL() string { return l.URL(viewPath) }

// content reads the file at l as a download does, and so with the same rights.
func (s *Server) content(l location) preview.Source {
	return func(ctx context.Context, start func(preview.Info) io.Writer) error {
		req := fileapi.DownloadFile{Path: l.address(), At: l.At}
		return s.API.DownloadFile(ctx, req, func(a fileapi.Attachment) io.Writer {
			return start(preview.Info{SizeBytes: a.SizeBytes, Version: a.Snapshot + "/" + req.Path})
		})
	}
}

// picture serves previews of one size. An img element cannot show an error, so any failure leads to an icon.
func (s *Server) picture(size preview.Size) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		at := locationOf(r)
		picture, err := s.previews.Picture(r.Context(), s.content(at), size)
		if err != nil {
			s.Log.Debug("no preview", "path", at.address(), "err", err)
			s.redirect(w, r, noPreviewPath)
			return
		}
		w.Header().Set("Content-Type", picture.ContentType)
		w.Write(picture.Data) //nolint:errcheck,gosec // a write error means that the client is gone
	}
}
