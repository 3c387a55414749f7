package web

import (
	"embed"
	"io/fs"
	"net/http"
	"sync"
)

//go:embed files
var files embed.FS

// styleSheet joins the files in files/css in alphabetical order, which puts base.css first.
var styleSheet = sync.OnceValues(func() ([]byte, error) {
	names, err := fs.Glob(files, "files/css/*.css")
	if err != nil {
		return nil, err
	}
	var all []byte
	for _, name := range names {
		part, err := files.ReadFile(name)
		if err != nil {
			return nil, err
		}
		all = append(all, part...)
	}
	return all, nil
})

// handleAssets serves the style sheet, the script and the icons, which need no login.
func handleAssets(mux *http.ServeMux) {
	for _, name := range []string{"/live.js", "/icon.svg", noPreviewPath} {
		mux.HandleFunc("GET "+name, func(w http.ResponseWriter, r *http.Request) {
			http.ServeFileFS(w, r, files, "files"+name)
		})
	}
	mux.HandleFunc("GET /style.css", func(w http.ResponseWriter, _ *http.Request) {
		css, err := styleSheet()
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", "text/css; charset=utf-8")
		w.Write(css) //nolint:errcheck,gosec // a write error means that the client is gone
	})
}
