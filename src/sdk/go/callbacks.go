package confman

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
)

type callback[T any] struct {
	call    func(*T)
	last    atomic.Pointer[T] // The newest value that it knows.
	stopped atomic.Bool
}

type callbacks[T any] struct {
	mu   sync.Mutex
	list []*callback[T]
}

// OnChange calls call with the newest value after each change, until stop is
// called. It can skip values that follow closely. To miss no change, call it
// before the first [View.Get].
//
// The callbacks of a live view run one after the other in one goroutine, and
// delay no update. A panic is logged, and rejects nothing: use [View.Reject].
func (v *View[T]) OnChange(call func(value *T)) (stop func()) {
	added := &callback[T]{call: call}
	v.callbacks.mu.Lock()
	defer v.callbacks.mu.Unlock()
	added.last.Store(v.Get())
	v.callbacks.list = append(v.callbacks.list, added)

	return func() {
		added.stopped.Store(true)
		v.callbacks.mu.Lock()
		defer v.callbacks.mu.Unlock()
		v.callbacks.list = slices.DeleteFunc(v.callbacks.list, func(c *callback[T]) bool { return c == added })
	}
}

func (v *View[T]) dispatch(ctx context.Context) {
	for {
		select {
		case <-v.changed:
			v.runCallbacks(v.options.warn)
		case <-ctx.Done():
			return
		}
	}
}

func (v *View[T]) runCallbacks(onPanic func(error)) {
	v.callbacks.mu.Lock()
	list := slices.Clone(v.callbacks.list)
	v.callbacks.mu.Unlock()

	for _, c := range list {
		// An earlier callback may have rejected the value, or closed the view.
		value := v.Get()
		if v.isClosed() || c.stopped.Load() || c.last.Swap(value) == value {
			continue
		}
		err := protect(func() error {
			c.call(value)
			return nil
		})
		if err == nil {
			continue
		}
		if v.standing().hasSeenSecrets {
			err = hide(err)
		}
		onPanic(errorf(ErrCallback, "a callback failed: %w", err))
	}
}
