package chores

import (
	"archive/zip"
	"bytes"
	"compress/zlib"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/gif"
	"image/jpeg"
	"image/png"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
)

// A format writes a valid file of 5 to 30 KiB.
type format struct {
	ending string
	write  func(w io.Writer, r *rand.Rand) error
}

var (
	textFormat = format{".txt", func(w io.Writer, r *rand.Rand) error { return write(w, prose(r, 5000)) }}
	htmlFormat = format{".html", func(w io.Writer, r *rand.Rand) error {
		return write(w, "<!DOCTYPE html>\n<html><title>Notes</title><p>"+prose(r, 5000)+"</p></html>\n")
	}}
	jpegFormat = format{".jpg", func(w io.Writer, r *rand.Rand) error {
		return jpeg.Encode(w, picture(r, 128), &jpeg.Options{Quality: 90})
	}}
	pngFormat  = format{".png", func(w io.Writer, r *rand.Rand) error { return png.Encode(w, picture(r, 56)) }}
	gifFormat  = format{".gif", func(w io.Writer, r *rand.Rand) error { return gif.Encode(w, picture(r, 100), nil) }}
	pdfFormat  = format{".pdf", writePDF}
	docxFormat = format{".docx", writeDocx}
	zipFormat  = format{".zip", func(w io.Writer, r *rand.Rand) error { return writeZip(w, [2]string{"notes.txt", prose(r, 12000)}) }}

	allFormats = []format{textFormat, jpegFormat, pdfFormat, pngFormat, docxFormat, htmlFormat, gifFormat, zipFormat}
)

func write(w io.Writer, text string) error {
	_, err := io.WriteString(w, text)
	return err
}

// prose returns lines of made-up words, between size and one and a half times as many bytes.
func prose(r *rand.Rand, size int) string {
	const letters = "eeeeettttaaaoooiiinnnsshhrrdlcumwfgypb"
	var text strings.Builder
	for size += r.IntN(size / 2); text.Len() < size; {
		for range 2 + r.IntN(7) {
			text.WriteByte(letters[r.IntN(len(letters))])
		}
		text.WriteByte("         \n"[r.IntN(10)])
	}
	return text.String()
}

// picture returns a gradient with the noise of a photo.
func picture(r *rand.Rand, side int) image.Image {
	side += r.IntN(side / 4)
	p := image.NewRGBA(image.Rect(0, 0, side, side))
	tint := r.IntN(100)
	for y := range side {
		for x := range side {
			p.SetRGBA(x, y, color.RGBA{R: uint8(x + r.IntN(64)), G: uint8(y + r.IntN(64)), B: uint8(tint + r.IntN(64)), A: 255})
		}
	}
	return p
}

func writePDF(w io.Writer, r *rand.Rand) error {
	var content bytes.Buffer
	compressor := zlib.NewWriter(&content)
	err := write(compressor, "BT /F1 9 Tf 11 TL 40 800 Td ("+strings.ReplaceAll(prose(r, 12000), "\n", ") ' (")+") ' ET")
	if err := errors.Join(err, compressor.Close()); err != nil {
		return err
	}
	file, table := "%PDF-1.4\n", "xref\n0 5\n0000000000 65535 f \n"
	for i, object := range []string{
		fmt.Sprintf("<</Length %d/Filter/FlateDecode>>\nstream\n%s\nendstream", content.Len(), &content),
		"<</Type/Catalog/Pages 3 0 R>>",
		"<</Type/Pages/Kids[4 0 R]/Count 1>>",
		"<</Type/Page/Parent 3 0 R/MediaBox[0 0 595 842]/Contents 1 0 R/Resources<</Font<</F1<</Type/Font/Subtype/Type1/BaseFont/Courier>>>>>>>>",
	} {
		table += fmt.Sprintf("%010d 00000 n \n", len(file))
		file += fmt.Sprintf("%d 0 obj\n%s\nendobj\n", i+1, object)
	}
	return write(w, fmt.Sprintf("%s%strailer\n<</Size 5/Root 2 0 R>>\nstartxref\n%d\n%%%%EOF\n", file, table, len(file)))
}

func writeDocx(w io.Writer, r *rand.Rand) error {
	const schemas = "http://schemas.openxmlformats.org/"
	return writeZip(w,
		[2]string{"[Content_Types].xml", `<Types xmlns="` + schemas + `package/2006/content-types">` +
			`<Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>` +
			`<Override PartName="/word/document.xml" ` +
			`ContentType="application/vnd.openxmlformats-officedocument.wordprocessingml.document.main+xml"/></Types>`},
		[2]string{"_rels/.rels", `<Relationships xmlns="` + schemas + `package/2006/relationships"><Relationship Id="rId1" Type="` +
			schemas + `officeDocument/2006/relationships/officeDocument" Target="word/document.xml"/></Relationships>`},
		[2]string{"word/document.xml", `<document xmlns="` + schemas + `wordprocessingml/2006/main"><body><p><r><t>` +
			prose(r, 12000) + `</t></r></p></body></document>`},
	)
}

// writeZip writes an archive of names and contents.
func writeZip(w io.Writer, members ...[2]string) error {
	archive := zip.NewWriter(w)
	for _, member := range members {
		file, err := archive.Create(member[0])
		if err != nil {
			return err
		}
		if err := write(file, member[1]); err != nil {
			return err
		}
	}
	return archive.Close()
}

func (f format) create(name string, r *rand.Rand) error {
	var data bytes.Buffer
	if err := f.write(&data, r); err != nil {
		return err
	}
	return os.WriteFile(name, data.Bytes(), 0o644)
}

func seeded(seed int) *rand.Rand { return rand.New(rand.NewPCG(uint64(seed), 0)) }

func randomBytes(r *rand.Rand, size int) []byte {
	data := make([]byte, size)
	for i := range data {
		data[i] = byte(r.Uint32())
	}
	return data
}

// Fill writes count valid files of eight formats below dir, and returns their paths in order. It makes a folder such as
// "dept00/project0" for every 100 files, so each "dept" has 1,000. Beyond the first 200, the files repeat.
func Fill(dir string, count int) ([]string, error) {
	const distinct = 200 // a multiple of the number of formats
	r := seeded(1)
	paths := make([]string, count)
	for i := range paths {
		f := allFormats[i%len(allFormats)]
		paths[i] = filepath.Join(dir, fmt.Sprintf("dept%02d/project%d/file%06d%s", i/1000, i/100%10, i, f.ending))
		err := os.MkdirAll(filepath.Dir(paths[i]), 0o755)
		switch {
		case err != nil:
		case i < distinct:
			err = f.create(paths[i], r)
		default:
			err = copyFile(paths[i], paths[i%distinct])
		}
		if err != nil {
			return nil, err
		}
	}
	return paths, nil
}

// copyFile makes a reflink where the file system has them.
func copyFile(to, from string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close() //nolint:errcheck // opened for reading
	target, err := os.Create(to)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return errors.Join(err, target.Close())
}
