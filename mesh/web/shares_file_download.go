package web

import (
	"context"
	"io"
	"net/http"
	"path"
	"strings"

	"btrmesh/files/fileapi"
	"btrmesh/internal/problem"
	"btrmesh/mesh/core/control"
)

const downloadPath = "/files/download"

// download sends a file, or a ZIP archive of a folder or a selection.
func (s *Server) download(w http.ResponseWriter, r *http.Request) {
	disableProxyBuffering(w)
	req, err := s.downloadRequest(r)
	if err == nil {
		send := func(ctx context.Context, _ fileapi.DownloadFile, start func(fileapi.Attachment) io.Writer) error {
			return s.API.DownloadZip(ctx, req, start)
		}
		err = control.ServeDownload(w, r, req.DownloadFile, send)
	}
	if err == nil {
		return
	}
	failure := page{Tab: r.URL.Path, Fault: problem.AsError(err)}
	if failure.Fault.Code == problem.CodePartMissing && !req.AllowMissing && r.Method == http.MethodGet {
		failure.OtherWay = &otherWay{Label: "Download the rest", URL: relink(r, "allow_missing", "true")}
	}
	s.write(w, r, "fault", failure.Fault.Status(), failure)
}

func (s *Server) downloadRequest(r *http.Request) (req fileapi.DownloadZip, _ error) {
	if err := r.ParseForm(); err != nil {
		return req, problem.Usage("invalid request: %v.", err)
	}
	at := locationOf(r)
	req.DownloadFile = fileapi.DownloadFile{Path: at.address(), At: at.At, AllowMissing: r.FormValue("allow_missing") == "true"}
	if r.Method != http.MethodPost && !r.Form.Has(recentParam) {
		return req, nil
	}
	chosen, err := s.selectionOf(r)
	if err != nil {
		return req, err
	}
	files, isCut, err := s.filesOf(r.Context(), chosen)
	if err != nil {
		return req, err
	}
	if isCut {
		return req, problem.Errorf(problem.CodeRestoreIncomplete, "too many files were deleted to list them. Download the folder at an earlier time.")
	}
	for _, file := range files { // a page may list just the file itself
		for !strings.HasPrefix(file.Path, at.Path+"/") && at.Path != "" {
			at = at.In(path.Dir(at.Path), "")
		}
	}
	req.Path = at.address()
	for _, file := range files {
		req.Only = append(req.Only, fileapi.SelectedFile{Path: strings.TrimPrefix(file.Path, at.Path+"/"), At: file.At})
	}
	return req, nil
}
