package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

var errMountPoint = errors.New("something is mounted there")

// emptyFolder replaces the folder with an empty one that any user can write to, like /tmp.
// If a mount point is in the way, it deletes everything else and returns errMountPoint.
func emptyFolder(folder string) error {
	if err := removeTree(folder); err != nil {
		return err
	}
	return errors.Join(os.Mkdir(folder, 0o700), os.Chmod(folder, 0o777|fs.ModeSticky))
}

// removeTree deletes a path, even a read-only folder. It follows no link and enters no mount point, because saves may be behind either.
func removeTree(path string) error {
	parent, err := os.OpenRoot(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer func() { _ = parent.Close() }()
	return removeEntry(parent, filepath.Base(path), path)
}

// removeEntry works from an open folder, because the whole path can be too long for the kernel.
func removeEntry(parent *os.Root, name, path string) error {
	switch err := parent.Remove(name); {
	case err == nil || errors.Is(err, fs.ErrNotExist):
		return nil
	// The kernel refuses a mount point before it looks at the contents. Device numbers would miss a bind mount.
	case errors.Is(err, syscall.EBUSY):
		return fmt.Errorf("%s is not deleted: %w", path, errMountPoint)
	case !errors.Is(err, fs.ErrExist):
		return err
	}
	if info, err := parent.Lstat(name); err == nil && info.Mode()&0o700 != 0o700 {
		_ = os.Chmod(path, 0o700)
	}
	folder, err := parent.OpenRoot(name)
	if err != nil {
		return err
	}
	defer func() { _ = folder.Close() }()
	names, err := namesIn(folder)
	for _, each := range names {
		if failure := removeEntry(folder, each, filepath.Join(path, each)); err == nil {
			err = failure
		}
	}
	if err != nil {
		return err
	}
	return parent.Remove(name)
}

func namesIn(folder *os.Root) ([]string, error) {
	file, err := folder.Open(".")
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	return file.Readdirnames(0)
}
