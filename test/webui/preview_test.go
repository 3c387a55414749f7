package webui

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"html"
	"image"
	"image/png"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"btrmesh/mesh/core/control"
	"btrmesh/test/support/meshtest"
	"btrmesh/test/support/previewtest"
	"btrmesh/test/support/s3test"
)

// greyPNG returns a picture of the given size.
func greyPNG(t *testing.T, width, height int) string {
	t.Helper()
	var file bytes.Buffer
	if err := png.Encode(&file, image.NewGray(image.Rect(0, 0, width, height))); err != nil {
		t.Fatal(err)
	}
	return file.String()
}

// targets returns the first group of each match of a pattern in a page.
func targets(b *meshtest.Browser, page, pattern string) (found []string) {
	b.T.Helper()
	body := b.Get(page).Body.String()
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(body, -1) {
		found = append(found, html.UnescapeString(match[1]))
	}
	if found == nil {
		b.T.Fatalf("%s lacks %s:\n%s", page, pattern, meshtest.Text(b.T, body))
	}
	return found
}

func TestWeb_ServesPreviewsOnlyAsPicturesAndAfterLogin(t *testing.T) {
	meshtest.WithPair(t, 300, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		const markup = `<svg xmlns="http://www.w3.org/2000/svg"><script>alert(1)</script></svg>`
		a.Write("photos", map[string]string{"a b&c.PNG": greyPNG(f.T, 2000, 1000) + markup, "fake.jpg": markup, "dir.jpg/file": "x", "empty.gif": ""})
		f.Advance(6 * time.Minute)
		for share, user := range map[string]*meshtest.Browser{"tank:photos": a.Browse(), "photos@nas-a": b.Browse()} {
			for route, width := range map[string]int{"/files/thumbnail": 320, "/files/picture": 1600} {
				address := func(name string) string { return route + "?" + url.Values{"share": {share}, "path": {name}}.Encode() }
				answer := user.Get(address("a b&c.PNG"))
				header := answer.Header()
				isGuarded := header.Get("X-Content-Type-Options") == "nosniff" && header.Get("Content-Security-Policy") != ""
				if header.Get("Content-Type") != "image/jpeg" || !isGuarded || strings.Contains(answer.Body.String(), "<svg") {
					f.T.Errorf("%s of %s: status %d, headers %v", route, share, answer.Code, header)
				}
				if config, _, err := image.DecodeConfig(answer.Body); err != nil || config.Width != width {
					f.T.Errorf("%s of %s: %+v, %v", route, share, config, err)
				}
				for _, name := range []string{"fake.jpg", "dir.jpg", "empty.gif", "absent.jpg", "../../etc/passwd"} {
					if to := user.Get(address(name)).Header().Get("Location"); to != "/no-preview.svg" {
						f.T.Errorf("%s of %s leads to %q", route, name, to)
					}
				}
				stranger := meshtest.Browser{Member: user.Member}
				if to := stranger.Get(address("a b&c.PNG")).Header().Get("Location"); !strings.HasPrefix(to, "/login") {
					f.T.Errorf("without a login, %s leads to %q", route, to)
				}
			}
			user.WantText("/no-preview.svg", "No preview")
		}
	})
}

func TestWeb_PreviewDownloadsOnlyWhatItReadsFromAVault(t *testing.T) {
	meshtest.WithBucket(t, s3test.Options{}, func(a, _ *meshtest.Member, server *s3test.Fake, _ control.AddVault) {
		const maxBlobBytes = 8 << 20
		photo := previewtest.JPEG(previewtest.Landscape(1, 600, 400))
		exif := previewtest.Exif(binary.LittleEndian, 1, previewtest.JPEG(previewtest.Landscape(1, 160, 107)))
		film := make([]byte, 2*maxBlobBytes) // as phones append to a photo
		rand.Read(film)
		a.Write("photos", map[string]string{"motion.jpg": string(previewtest.WithExif(photo, exif)) + string(film)})
		a.Cluster.Advance(time.Hour + time.Minute)
		a.Check(a.Fake.RemoveFile("photos", "motion.jpg"))
		for hour := range 3 { // retention deletes the local snapshot
			a.Write("photos", map[string]string{"one": strconv.Itoa(hour)})
			a.Cluster.Advance(time.Hour)
		}
		var requested atomic.Int64
		server.Inject(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			var first, last int64
			if _, err := fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-%d", &first, &last); err == nil {
				requested.Add(last + 1 - first)
			}
			next.ServeHTTP(w, r)
		})
		answer := a.Browse().Get("/files/thumbnail?share=tank:photos&path=motion.jpg")
		if n := requested.Load(); answer.Code != http.StatusOK || n == 0 || n > maxBlobBytes+64<<10 {
			a.T.Errorf("status %d after requests for %d bytes", answer.Code, n)
		}
	})
}

func TestWeb_ViewerShowsPicturesAndText(t *testing.T) {
	meshtest.WithPair(t, 300, func(f *meshtest.Cluster, a, _ *meshtest.Member, _ string) {
		const view = "/files/view?share=tank:photos&path=trip/"
		picture := greyPNG(f.T, 4, 3)
		a.Write("photos", map[string]string{
			"trip/1.png": picture, "trip/2.html": "<script>alert(1)</script>", "trip/3.png": picture, "trip/4.png": picture,
			"trip/long.log": strings.Repeat("line\n", 60_000) + "last", "trip/program": "\x7fELF\x00", "trip/map.pdf": "%PDF",
		})
		f.Advance(6 * time.Minute)
		user := a.Browse()
		for rel, want := range map[string]string{"prev": "Preview of 1.png", "next": "Preview of 4.png"} {
			user.WantText(targets(user, view+"3.png", `rel="`+rel+`" href="([^"]+)"`)[0], want)
		}
		user.WantText(view+"2.html", "&lt;script&gt;alert(1)&lt;/script&gt;</pre>")
		user.WantText(view+"long.log", "line\nline</pre>")
		user.WantText(view+"long.log", "Download the file for the rest.")
		user.WantText(view+"program", "has no preview")
		user.WantText(view+"map.pdf", "has no preview")
		user.WantText(view, "trip is a folder")
	})
}

func TestWeb_VersionsOfferViewKeepBothAndReplace(t *testing.T) {
	meshtest.WithPair(t, 300, func(f *meshtest.Cluster, a, b *meshtest.Member, _ string) {
		const page = "/files/versions?share=tank:photos&path=notes.txt"
		for _, content := range []string{"first draft", "second"} {
			a.Write("photos", map[string]string{"notes.txt": content})
			f.Advance(6 * time.Minute)
		}
		user := a.Browse()
		user.WantText(targets(user, page, `href="([^"]+)" aria-label="View `)[1], "first draft")
		user.WantText(targets(user, page, `action="([^"]+)"><input[^>]*><button aria-label="Keep both`)[1], `/photos/notes (1970-01-01 00.00.01).txt`)
		user.WantText(targets(user, page, `href="([^"]+)" aria-label="Replace `)[1], " checked")
		b.Browse().WantText("/files/versions?share=photos@nas-a&path=notes.txt", "Restore…")
	})
}
