//go:build root

package inplace_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"testing"

	"btrmesh/btrfs/inplace"
	"btrmesh/test/support/pooltest"
)

func TestRevertFolder_LeavesTheRestUntouched(t *testing.T) {
	for _, isReceived := range []bool{false, true} {
		c := newRevertCase(t,
			`mkdir -p a/app/{left,d} out/came vm; echo old | tee a/app/{f,linked,mode,same,left/f,d/one} out/{f,came/f} a/apple vm/f
			ln a/app/d/one a/app/two`,
			`ln a/app/{linked,mode} out; mv a/app/left out; mv out/came a/app; chmod 600 out/mode; chmod 711 a
			echo new | tee a/app/{f,two,added} out/{f,linked,left/f} a/apple; rm -r vm; subvolumes vm`)
		if isReceived {
			c.use(sendTo(t, c.pool.Path()+"/in", c.to))
		}
		c.request.Folder = "a/app"
		same := identityOf(t, c.dir+"/a/app/same")
		c.revert()
		const list = "/a/app; find . -printf '%p %m %n %T@\\n' | sort; grep -r . | sort"
		if have, want := c.sh("cd "+c.dir+list), c.sh("cd "+c.to+list); have != want {
			t.Errorf("the folder has\n%s\nwant\n%s", have, want)
		}
		wantUntouched(t, c.dir, map[string]identity{"/a/app/same": same})
		c.wantOutput("cat out/{f,linked,left/f} a/apple; stat -c %a out/mode a; ls out", "new new new new 600 711 f left linked mode")
	}
}

func TestRevertFolder_CreatesDeletedParentsDespiteInterruptions(t *testing.T) {
	c := newRevertCase(t, "mkdir -p a/b/app; echo old | tee a/other a/b/app/f; chown 7 a; chmod 751 a a/b", "")
	c.request.Folder = "a/b/app"
	for steps := range int64(8) {
		c.sh("rm -r a")
		ctx, cancel := context.WithCancel(t.Context())
		interrupted := c.request
		interrupted.Progress = func(done, _ int64) {
			if done > steps {
				cancel()
			}
		}
		if _, err := inplace.On(c.pool).Revert(ctx, interrupted); !errors.Is(err, context.Canceled) {
			pooltest.Must(t, err)
		}
		cancel()
		c.revert()
		c.wantOutput("ls a; stat -c %u:%a a a/b; cat a/b/app/f", "b 7:751 0:751 old")
	}
}

func TestRevertFolder_Refusals(t *testing.T) {
	c := newRevertCase(t, "mkdir -p link/d vm/d; touch file", "mv link new; ln -s new link; rm -r vm; subvolumes vm")
	was := identities(t, c.dir)
	for folder, want := range map[string]error{
		"new": inplace.ErrNoFolder, "file": inplace.ErrNoFolder, "typo/d": inplace.ErrNoFolder,
		"link/d": inplace.ErrFolderBlocked, "vm/d": inplace.ErrFolderBlocked, "../to": fs.ErrInvalid, ".": fs.ErrInvalid,
	} {
		c.request.Folder = folder
		_, err := inplace.On(c.pool).Revert(t.Context(), c.request)
		pooltest.WantError(t, err, want)
	}
	wantUntouched(t, c.dir, was)
	c.request.Folder = "new"
	c.request.MayRemoveFolder = true
	c.revert()
	c.wantOutput("ls", "file link vm")
}

func TestRevert_ReceivedSnapshotKeepsNoCOW(t *testing.T) {
	const fill = "fill() { for f; do head -c 100000 /dev/urandom > $f; done; }; "
	c := newRevertCase(t,
		fill+"mkdir vm; touch changed read; chattr +C vm changed read; mkdir vm/d; fill changed read plain vm/d/deleted",
		fill+"fill changed read plain; rm -r vm/d")
	c.use(sendTo(t, c.pool.Path()+"/in", c.to))
	reader, err := os.Open(c.dir + "/read") // so the file gets a new inode
	pooltest.Must(t, err)
	if done := c.revertAndCompare(); done.NeedBytes < 300000 {
		t.Errorf("Revert() = %+v, want space for three copies", done)
	}
	pooltest.Must(t, reader.Close())
	c.wantSameFlags()
}
