package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/fsnotify/fsnotify"
	"github.com/spf13/cobra"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
)

// quietTime is how long to wait for more changes after the first one: editors save a file in
// several steps.
const quietTime = 50 * time.Millisecond

// watchCommand implements --watch: it calls run, and calls it again after each change of YAML files
// in the directories, until the command is interrupted. It prints the errors of run.
func watchCommand(cmd *cobra.Command, dirs []string, run func(ctx context.Context, changed []string) error) error {
	changes, err := watchDirs(cmd.Context(), dirs)
	if errors.Is(err, fs.ErrNotExist) {
		return exitError{exitUsage, err}
	} else if err != nil {
		return exitError{exitEnvironment, err}
	}
	watch(cmd.Context(), changes, func(ctx context.Context, changed []string) {
		hasReport := &executionOf(ctx).hasReport
		hasReport.Store(false)
		err := run(ctx, changed)
		if !hasReport.Load() {
			out, _ := cmd.Flags().GetString("out") // each command with --watch has it
			err = errors.Join(err, removeReports(ctx, out))
		}
		if err != nil && err.Error() != "" {
			cmd.PrintErrf("gatehouse: %v\n", err)
		}
		if ctx.Err() == nil {
			cmd.PrintErrf("gatehouse: waiting for changes in %s\n", strings.Join(dirs, ", "))
		}
	})
	return nil
}

// watch calls run once without changes, and then again after each change, until ctx is done or the
// channel is closed. A change cancels the current call; calls never overlap.
func watch(ctx context.Context, changes <-chan []string, run func(ctx context.Context, changed []string)) {
	var changed []string
	for more := true; more; {
		running, stop := context.WithCancel(ctx)
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			defer utilruntime.HandleCrash()
			run(running, changed)
		}()
		select {
		case changed, more = <-changes:
		case <-ctx.Done():
			more = false
		}
		stop()
		<-ended
	}
}

// watchDirs returns a channel of YAML files that were written or removed in the directories and
// below them. It reports files that change at about the same time together. The channel is closed when
// ctx is done.
func watchDirs(ctx context.Context, dirs []string) (<-chan []string, error) {
	watcher, err := fsnotify.NewWatcher()
	if err != nil {
		return nil, fmt.Errorf("watch files: %w", err)
	}
	for _, dir := range dirs {
		if err := addBelow(watcher, dir); err != nil {
			return nil, errors.Join(fmt.Errorf("watch files: %w", err), watcher.Close())
		}
	}
	changes := make(chan []string)
	go func() {
		defer close(changes)
		defer watcher.Close()
		sendChanges(ctx, watcher, dirs, changes)
	}()
	return changes, nil
}

// sendChanges reads the events of the watcher and sends the changed files, grouped by time, to
// changes.
func sendChanges(ctx context.Context, watcher *fsnotify.Watcher, dirs []string, changes chan<- []string) {
	changed := sets.New[string]()
	var quiet <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case event, ok := <-watcher.Events:
			switch {
			case !ok:
				return
			case event.Op == fsnotify.Chmod:
			case slices.Contains([]string{".yaml", ".yml"}, filepath.Ext(event.Name)):
				changed.Insert(event.Name)
			case event.Has(fsnotify.Create) && isDir(event.Name):
				changed.Insert("") // the directory may already contain files
			}
		case <-watcher.Errors: // events were lost: anything may have changed
			changed.Insert("")
		case <-quiet:
			quiet = nil
			for _, dir := range dirs { // watches new directories; errors about removed ones do not matter
				_ = addBelow(watcher, dir)
			}
			select {
			case changes <- sets.List(changed):
				changed.Clear()
			case <-ctx.Done():
				return
			}
		}
		if changed.Len() > 0 && quiet == nil {
			quiet = time.After(quietTime)
		}
	}
}

func isDir(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}

// addBelow watches a directory and all directories below it.
func addBelow(watcher *fsnotify.Watcher, dir string) error {
	return filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		return watcher.Add(name)
	})
}
