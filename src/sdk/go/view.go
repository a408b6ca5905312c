package confman

import (
	"context"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// closeWait is how long Close waits for a callback, a validator or the disk.
const closeWait = time.Second

// Source says where the value of a view comes from.
type Source string

// The sources are the same in all SDKs.
const (
	SourceCluster   Source = "cluster"
	SourceStaleNode Source = "stale-node"
	SourceCache     Source = "cache"
	SourceFile      Source = "file"
	SourceFixed     Source = "fixed"
)

// Status describes the value of a view.
type Status struct {
	Current  bool // Whether the view is open and connected, and runs the values that it should.
	Source   Source
	Revision string
	Rollout  string // Set while the value has the overlay of a rollout.
	Err      error  // A lasting outage, or why the newest values are rejected.
}

// Outcomes are the totals of [View.Record].
type Outcomes struct {
	OK     uint64 `json:"ok"`
	Failed uint64 `json:"failed"`
}

// View holds the last good value of a namespace. [Live] and [Fixed] create it.
// It is safe for concurrent use, also from its callbacks.
type View[T any] struct {
	value atomic.Pointer[T]
	// A copy of the state, so that Status and Close never wait for a validator.
	shown atomic.Pointer[standing]

	mu    sync.Mutex
	state state[T]

	options   *options
	follower  *follower // Nil without a cluster.
	callbacks callbacks[T]
	changed   chan struct{}

	lifetime   context.Context
	stop       context.CancelFunc
	goroutines []chan struct{} // Each is closed when its goroutine ends.

	// The counters are far from value, so that Record does not invalidate its cache line.
	ok     atomic.Uint64
	failed atomic.Uint64
}

func newView[T any](o *options) (*View[T], error) {
	schema, err := compile(reflect.TypeFor[T](), o.tags...)
	if err != nil {
		return nil, err
	}
	v := &View[T]{
		state:   state[T]{standing: standing{seen: &update{}}, schema: schema, flat: o.flat},
		options: o,
		changed: make(chan struct{}, 1),
	}
	v.state.restartKeys = newRestartKeys(o.restartKeys)
	v.lifetime, v.stop = context.WithCancel(context.Background())
	v.show()
	return v, nil
}

// Get returns the value of one revision. It is one atomic load, and also works
// after Close. All callers share the value, so they must not change it.
func (v *View[T]) Get() *T { return v.value.Load() }

// Status says whether the value is up to date, and where it comes from.
func (v *View[T]) Status() Status {
	connected := true
	var err error
	if v.follower != nil {
		connected, err = v.follower.health()
	}
	standing := v.standing()
	if err == nil {
		err = standing.err
	}
	return Status{
		Current:  connected && err == nil && !v.isClosed() && len(standing.needsRestart) == 0,
		Source:   standing.applied.source,
		Revision: standing.applied.revision,
		Rollout:  standing.applied.rollout,
		Err:      err,
	}
}

// NeedsRestart returns the [RestartKeys] that have other values than at the
// start. While there are any, the view is not current.
func (v *View[T]) NeedsRestart() []string { return slices.Clone(v.standing().needsRestart) }

// Record counts a request or a job, without a lock or I/O. A rollout is aborted
// if its canaries fail more often than expected. Count a mistake of the caller
// as a success.
func (v *View[T]) Record(ok bool) {
	if ok {
		v.ok.Add(1)
	} else {
		v.failed.Add(1)
	}
}

// Reject reports that the application cannot use value, a pointer from Get or
// a callback. Nothing happens if the view has another value by now.
//
// A canary aborts its rollout, and returns to the published value. A published
// value stays. All readers of the namespace see the reason, with secrets masked.
func (v *View[T]) Reject(value *T, reason string) {
	v.mu.Lock()
	if v.isClosed() || value != v.Get() || v.state.complaint != "" {
		v.mu.Unlock()
		return
	}
	isCanary := v.state.applied.rollout != ""
	v.state.complain(reason, time.Now())
	v.show()
	warning := v.state.err
	v.mu.Unlock()

	if v.follower != nil {
		v.follower.reportNow()
	}
	if isCanary {
		v.options.warn(warning)
	}
}

// Close stops the updates, and tells the cluster that the process ends in good
// order. If it runs during a panic of its goroutine, it reports a crash instead,
// and the panic goes on. It says no goodbye while another goroutine panics.
//
// Close waits up to a second each for a running callback, for the panic of
// another goroutine, and for the cluster. It may be called more than once.
//
// A deferred Close cannot see that its function returns an error. Use
// [View.CloseWithError] there.
func (v *View[T]) Close() { v.CloseWithError(nil) }

// CloseWithError is like [View.Close], and reports a crash if err is not nil,
// even after an earlier goodbye. The cluster does not get the text of err.
// Defer it in a closure, so that it sees the named result:
//
//	defer func() { config.CloseWithError(err) }()
func (v *View[T]) CloseWithError(err error) {
	v.stop()
	if v.follower == nil {
		return
	}
	v.awaitGoroutines()
	v.follower.reportEnd(context.Background(), currentEnding(err))
}

// String names the namespace, and shows no value.
func (v *View[T]) String() string { return "confman.View(" + v.options.selection.Namespace + ")" }

func (v *View[T]) isClosed() bool      { return v.lifetime.Err() != nil }
func (v *View[T]) standing() *standing { return v.shown.Load() }
func (v *View[T]) outcomes() Outcomes  { return Outcomes{v.ok.Load(), v.failed.Load()} }

// receive returns the published entries for the cache, and the warning that a new rejection deserves.
func (v *View[T]) receive(u *update) (published *update, warning error) {
	published, unusedKeys, warning := v.take(u)
	for _, unused := range unusedKeys {
		v.options.warn(unused)
	}
	return published, warning
}

func (v *View[T]) take(u *update) (published *update, unusedKeys []*Error, warning error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	isNew := u.tag != v.state.seen.tag
	v.state.receive(u, time.Now())
	if v.isClosed() {
		return nil, nil, nil
	}
	v.show()
	if v.state.usable != nil {
		published = v.state.usable.update
	}
	if isNew && v.state.held != nil {
		warning = v.state.err
	}
	return published, v.state.takeWarnings(), warning
}

// adopt gives entries to a view without a follower, and fails if they do not fit.
func (v *View[T]) adopt(u *update) error {
	v.receive(u)
	if v.isClosed() {
		return errorf(ErrInvalid, "the view is closed")
	}
	if standing := v.standing(); standing.applied != u {
		return standing.err
	}
	return nil
}

// show makes the state visible. The caller holds mu.
func (v *View[T]) show() {
	// A crash on the new value must already be reported with that value.
	standing := v.state.standing
	v.shown.Store(&standing)
	if v.state.held == nil {
		return
	}
	v.value.Store(v.state.held.value)
	select {
	case v.changed <- struct{}{}:
	default:
	}
}

func (v *View[T]) spawn(run func(context.Context)) {
	done := make(chan struct{})
	v.goroutines = append(v.goroutines, done)
	go func() {
		defer close(done)
		run(v.lifetime)
	}()
}

func (v *View[T]) awaitGoroutines() {
	timeout := time.NewTimer(closeWait)
	defer timeout.Stop()
	for _, done := range v.goroutines {
		select {
		case <-done:
		case <-timeout.C:
			return
		}
	}
}
