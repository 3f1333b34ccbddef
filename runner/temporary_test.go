package main

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

func must(t *testing.T, results ...error) {
	t.Helper()
	if err := errors.Join(results...); err != nil {
		t.Fatal(err)
	}
}

func createFiles(t *testing.T, paths ...string) {
	for _, path := range paths {
		must(t, os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, nil, 0o644))
	}
}

func wantEntries(t *testing.T, folder, want string) {
	t.Helper()
	entries, err := os.ReadDir(folder)
	var names []string
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	if got := strings.Join(names, " "); err != nil || got != want {
		t.Errorf("%s has %q, want %q (error: %v)", folder, got, want, err)
	}
}

func TestEmptyFolderDeletesEverythingButFollowsNoLink(t *testing.T) {
	t.Chdir(t.TempDir())
	createFiles(t, "saves/world", "tmp/locked/file")
	must(t, os.Symlink("../saves", "tmp/link"), os.Chmod("tmp/locked", 0), emptyFolder("tmp"), emptyFolder("new"))
	wantEntries(t, "tmp", "")
	wantEntries(t, "new", "")
	wantEntries(t, "saves", "world")
}

func TestEmptyFolderEntersNoMountPoint(t *testing.T) {
	t.Chdir(t.TempDir())
	// Only this thread gets the mount namespace, and it ends with the test.
	runtime.LockOSThread()
	if err := syscall.Unshare(syscall.CLONE_NEWNS); err != nil {
		t.Skipf("cannot create a mount namespace: %v", err)
	}
	must(t, syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""))
	createFiles(t, "saves/world", "tmp/a", "tmp/deep/mounted/hidden", "tmp/deep/other", "tmp/file", "tmp/z")
	for target, source := range map[string]string{"tmp/deep/mounted": "saves", "tmp/file": "saves/world"} {
		must(t, syscall.Mount(source, target, "", syscall.MS_BIND, ""))
		t.Cleanup(func() { must(t, syscall.Unmount(target, 0)) })
	}
	for _, folder := range []string{"tmp", "tmp/deep/mounted"} {
		if err := emptyFolder(folder); !errors.Is(err, errMountPoint) {
			t.Errorf("emptying %s returned %v", folder, err)
		}
	}
	wantEntries(t, "saves", "world")
	wantEntries(t, "tmp", "deep file")
	wantEntries(t, "tmp/deep", "mounted")
}
