package browse

import (
	"context"
	"os"
	"strings"
	"testing"

	"btrmesh/files/fileapi"
)

// withSaves lets f save the live share. The script stands for the hook that runs before a snapshot.
func (f *fixture) withSaves(hook string) {
	f.Save = func(context.Context, string) (string, error) {
		f.shell(f.share, hook)
		return "saved", nil
	}
	f.SaveResult = func(context.Context, string) error { return nil }
}

func TestRestore_OverwriteSparesAFileThatWasSavedMeanwhile(t *testing.T) {
	for _, name := range []string{"photos/d", "photos/d/b"} {
		f := newFixture(t, "mkdir d; echo old | tee d/a d/b")
		f.shell(f.share, "mkdir d; echo new | tee d/a d/b")
		f.withSaves("true")
		f.stores = []Store{&faulty{Store: f.local, midway: func() error {
			// The times of files lag behind the clock.
			f.shell(f.share, `now=$(date +%s.%N); until echo newest >d/b; [ "$(find d/b -newerct "@$now")" ]; do :; done`)
			return nil
		}}}
		err := f.restore(t.Context(), fileapi.RestoreFile{Path: name, At: "latest", Overwrite: true})
		got := f.shell(f.share, listFiles)
		if err == nil || !strings.Contains(err.Error(), "has changed") || got != "./d/a=new ./d/b=newest" {
			t.Errorf("the restore of %s ended with %v and left %s", name, err, got)
		}
	}
}

func TestRestore_OverwriteSparesAFileThatIsOpenForWriting(t *testing.T) {
	f := newFixture(t, "echo old | tee a b")
	f.shell(f.share, "echo new | tee a b")
	f.withSaves("echo new >a")
	writer, err := os.OpenFile(f.share+"/b", os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	request := fileapi.RestoreFile{Path: "photos", At: "latest", Overwrite: true}
	err = f.restore(t.Context(), request)
	if got := f.shell(f.share, listFiles); err == nil || !strings.Contains(err.Error(), "open for writing") || got != "./a=new ./b=new" {
		t.Errorf("the restore ended with %v and left %s", err, got)
	}

	if err := writer.Close(); err != nil {
		t.Fatal(err)
	}
	err = f.restore(t.Context(), request)
	if got := f.shell(f.share, listFiles); err != nil || got != "./a=old ./b=old" {
		t.Errorf("the repeated restore ended with %v and left %s", err, got)
	}
}
