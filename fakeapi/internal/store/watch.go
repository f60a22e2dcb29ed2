package store

import (
	"cmp"
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/util/flowcontrol"
)

const (
	// bookmarkInterval is the time between bookmarks. The last bookmark comes bookmarkLead before the
	// deadline of the watch.
	bookmarkInterval = time.Minute
	bookmarkLead     = 2 * time.Second
	// batchBytes is the size of the changes that a watcher reads at once. It limits the memory for a
	// slow client.
	batchBytes = 1 << 20
	// eventBuffer is the number of events that a client can still receive after it stops the watch.
	eventBuffer = 10
	// initialBuffer limits the additional room for the first events. The handler flushes the response
	// whenever the buffer is empty, but a client that does not read keeps a full one in memory.
	initialBuffer = 100
)

// watcher sends the changes of some objects to one client.
type watcher struct {
	resource  *Resource
	scope     scope
	predicate storage.SelectionPredicate
	bookmarks bool
	reading   *Reading // may be nil

	// revision is that of the latest change that the watcher has read.
	revision uint64
	ctx      context.Context
	stop     context.CancelFunc
	events   chan watch.Event
}

// Stop implements watch.Interface.
func (w *watcher) Stop() { w.stop() }

// ResultChan implements watch.Interface.
func (w *watcher) ResultChan() <-chan watch.Event { return w.events }

// Watch implements storage.Interface. The watch ends when it is stopped or ctx is done.
func (r *Resource) Watch(ctx context.Context, key string, opts storage.ListOptions) (watch.Interface, error) {
	key, err := r.prepareKey(key, opts.Recursive)
	if err != nil {
		return nil, err
	}
	revision, err := versioner.ParseResourceVersion(opts.ResourceVersion)
	if err != nil {
		return nil, err
	}
	w := &watcher{
		resource: r, scope: scope{key, opts.Recursive}, predicate: opts.Predicate, revision: revision,
		bookmarks: (opts.Predicate.AllowWatchBookmarks || opts.ProgressNotify) && r.config.New != nil,
		reading:   readingFrom(ctx),
	}
	w.ctx, w.stop = context.WithCancel(ctx)

	// Without sendInitialEvents, a watch begins with the stored objects if its resource version is
	// unset or 0.
	sendInitial := revision == 0
	endInitial := false
	if opts.SendInitialEvents != nil {
		sendInitial = *opts.SendInitialEvents
		endInitial = sendInitial && opts.Predicate.AllowWatchBookmarks && w.bookmarks
	}
	initial, err := w.start(sendInitial)
	w.events = make(chan watch.Event, eventBuffer+initialRoom(initial))
	go w.run(initial, endInitial, err)
	flowcontrol.WatchInitialized(ctx)
	return w, nil
}

// initialRoom returns the additional room for the first events, which is smaller for large objects.
func initialRoom(initial []*entry) int {
	room := min(len(initial), initialBuffer)
	for _, e := range initial {
		room = min(room, batchBytes/change{current: e}.size())
	}
	return room
}

// start returns the objects that the watch begins with, and sets the revision from which it
// continues.
func (w *watcher) start(sendInitial bool) ([]*entry, error) {
	r := w.resource
	r.store.mu.RLock()
	defer r.store.mu.RUnlock()
	current := r.store.revision
	if !sendInitial {
		if w.revision == 0 {
			w.revision = current
		}
		return nil, nil
	}
	if w.revision > current {
		return nil, tooNewError(w.revision, current)
	}
	w.revision = current
	return r.collection.list(w.scope), nil
}

// run sends all events. err is the reason why the watch cannot start, if any.
func (w *watcher) run(initial []*entry, endInitial bool, err error) {
	defer utilruntime.HandleCrash()
	defer close(w.events)
	defer w.stop()
	if err == nil {
		err = w.sendInitial(initial, endInitial)
	}
	if err == nil {
		err = w.sendChanges()
	}
	_, _ = w.offer(errorEvent(err), nil) // sends nothing if the client has stopped the watch
}

func (w *watcher) sendInitial(initial []*entry, endInitial bool) error {
	for _, e := range initial {
		if err := w.sendChange(change{revision: e.revision, current: e}); err != nil {
			return err
		}
	}
	if endInitial {
		return w.sendBookmark(storage.AnnotateInitialEventsEndBookmark)
	}
	return nil
}

// sendChanges sends changes, and bookmarks in between, until the watch ends.
func (w *watcher) sendChanges() error {
	bookmark := w.nextBookmark()
	for w.ctx.Err() == nil {
		changes, pause, err := w.next()
		if err != nil {
			return err
		}
		for _, change := range changes {
			if err := w.sendChange(change); err != nil {
				return err
			}
		}
		if pause != nil && w.wait(pause, bookmark) {
			if err := w.sendBookmark(nil); err != nil {
				return err
			}
			bookmark = w.nextBookmark()
		}
	}
	return w.ctx.Err()
}

// next returns changes that the watcher has not read. If there are none, it returns a pause instead, and
// the caller must call wait.
func (w *watcher) next() ([]change, *pause, error) {
	s, c := w.resource.store, w.resource.collection
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := w.checkHistory(); err != nil {
		return nil, nil, err
	}
	var changes []change
	size := 0
	for _, change := range c.since(w.revision) {
		if !w.scope.contains(change.key()) {
			continue
		}
		changes = append(changes, change)
		if size += change.size(); size >= batchBytes {
			w.revision = change.revision
			return changes, nil, nil
		}
	}
	// A client may start a watch at a revision that does not exist yet.
	w.revision = max(w.revision, s.revision)
	if len(changes) > 0 {
		return changes, nil, nil
	}
	return nil, c.pause(w.scope), nil
}

// checkHistory returns an error if the store has forgotten a change that the watcher has not read.
// The caller must hold the lock of the store.
func (w *watcher) checkHistory() error {
	r := w.resource
	if oldest := max(r.collection.forgotten, r.config.WatchSince); w.revision < oldest {
		return apierrors.NewResourceExpired(fmt.Sprintf("too old resource version: %d (%d)", w.revision, oldest))
	}
	return nil
}

// wait blocks until there is a change in the watched scope, the watch ends, or a bookmark is due.
// It reports whether a bookmark is due.
func (w *watcher) wait(p *pause, bookmark <-chan time.Time) (due bool) {
	select {
	case <-p.ended:
	case <-bookmark:
		due = true
	case <-w.ctx.Done():
	}
	s := w.resource.store
	s.mu.Lock()
	defer s.mu.Unlock()
	// Skip the revisions that were written while the watcher waited: none of them is in its scope.
	w.revision = max(w.revision, cmp.Or(p.until, s.revision))
	w.resource.collection.leave(p, w.scope)
	return due
}

func (w *watcher) sendChange(change change) error {
	eventType, version, err := w.resource.event(change, &w.predicate)
	if err != nil || eventType == "" {
		return err
	}
	if w.reading == nil {
		return w.send(watch.Event{Type: eventType, Object: version.copy()})
	}
	version.decorate = w.reading.Decorate
	return w.send(watch.Event{Type: eventType, Object: newEventObject(version)})
}

// nextBookmark returns a channel that receives when the next bookmark is due.
func (w *watcher) nextBookmark() <-chan time.Time {
	if !w.bookmarks {
		return nil
	}
	interval := bookmarkInterval
	if deadline, ok := w.ctx.Deadline(); ok {
		if last := time.Until(deadline) - bookmarkLead; last > 0 {
			interval = min(interval, last)
		}
	}
	return time.After(interval)
}

// sendBookmark tells the client that it has seen all changes until now. annotate may be nil.
func (w *watcher) sendBookmark(annotate func(runtime.Object) error) error {
	object := w.resource.config.New()
	if err := versioner.UpdateObject(object, w.revision); err != nil {
		return err
	}
	if annotate != nil {
		if err := annotate(object); err != nil {
			return err
		}
	}
	return w.send(watch.Event{Type: watch.Bookmark, Object: object})
}

// send waits until there is room for the event or the watch ends. It gives up when the watch
// expires, because the unsent events would keep objects in memory that the store has forgotten.
func (w *watcher) send(event watch.Event) error {
	s, c := w.resource.store, w.resource.collection
	for {
		s.mu.RLock()
		forgetting, err := c.forgetting, w.checkHistory()
		s.mu.RUnlock()
		if err != nil {
			return err
		}
		if isSent, err := w.offer(event, forgetting); isSent || err != nil {
			return err
		}
	}
}

// offer waits until there is room for the event, the watch ends, or until is closed.
func (w *watcher) offer(event watch.Event, until <-chan struct{}) (isSent bool, err error) {
	// select chooses at random, but a stopped watch must not skip an event and send the next.
	if err := w.ctx.Err(); err != nil {
		return false, err
	}
	select {
	case w.events <- event:
		return true, nil
	case <-until:
		return false, nil
	case <-w.ctx.Done():
		return false, w.ctx.Err()
	}
}

// event returns the event of a change for a client that sees only the objects that match a
// predicate. Its type is empty if the client does not see the change.
func (r *Resource) event(c change, predicate *storage.SelectionPredicate) (watch.EventType, Version, error) {
	var current, previous Version
	var matches bool
	var err error
	if c.current != nil {
		if current, matches, err = r.match(c.current, predicate); err != nil {
			return "", Version{}, err
		}
	}
	// Decode the previous object only if the event depends on it.
	matched := c.previous != nil
	if matched && (c.current == nil || !predicate.Empty()) {
		previous, matched, err = r.match(c.previous, predicate)
		if err != nil && c.current == nil && reportsCorruption() {
			err = readError(fmt.Sprintf("saw a DELETED event, but object data is corrupt - %v", err))
		}
		if err != nil {
			return "", Version{}, err
		}
	}

	switch {
	case matches && matched:
		return watch.Modified, current, nil
	case matches:
		return watch.Added, current, nil
	case matched:
		previous.revision = c.revision // a deleted object has the resource version of its deletion
		return watch.Deleted, previous, nil
	}
	return "", Version{}, nil
}
